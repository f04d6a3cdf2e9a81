ARG NODE_IMAGE=node:24-alpine
FROM ${NODE_IMAGE}
COPY shop.js /shop.js
USER 1000:1000
CMD ["node", "/shop.js"]
