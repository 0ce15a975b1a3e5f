/** The types for attack scripts. The package exports them, and scripts of earlier releases import them from here. */
export type * from '../../../../src/library/attack-script.ts';
