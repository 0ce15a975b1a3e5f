# In the top folder: docker build --file examples/deploy/Dockerfile --tag tangaroa .
FROM node:26-slim AS build
WORKDIR /opt/tangaroa
COPY . .
# COPY keeps the modes of the clone, and a strict umask would hide this file from the image's user.
RUN chmod 644 package.json && npm ci && npm prune --omit=dev --ignore-scripts

FROM node:26-slim
WORKDIR /opt/tangaroa
COPY --from=build /opt/tangaroa/package.json ./
COPY --from=build /opt/tangaroa/node_modules node_modules
COPY --from=build /opt/tangaroa/dist dist
RUN ln -s /opt/tangaroa/dist/cli/main.js /usr/local/bin/tangaroa \
  && install --directory --owner=1000 --group=1000 --mode=700 /data
USER 1000:1000
ENV NODE_ENV=production TANGAROA_LISTEN=0.0.0.0:7101 TANGAROA_ADMIN=8101
EXPOSE 7101
HEALTHCHECK --interval=30s --timeout=10s \
  CMD ["node", "-e", "fetch('http://127.0.0.1:8101/livez').then(({ ok }) => process.exit(ok ? 0 : 1))"]
ENTRYPOINT ["tangaroa"]
CMD ["start", "/data"]
