/** Tests that were written against earlier releases import `attackFromScript` from here. */
export * from '../../../adversary/script.ts';
