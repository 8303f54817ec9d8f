// @kafkajs/confluent-schema-registry; see ../README.md.
const { SchemaRegistry, SchemaType } = require('@kafkajs/confluent-schema-registry');
const { run, text } = require('./client');

run(host => {
  const registry = new SchemaRegistry({ host, retry: { retries: 0 } });
  const register = async (subject, format, version) =>
    (await registry.register({ type: SchemaType[format.toUpperCase()], schema: text(format, version) }, { subject })).id;
  return {
    register,
    encode: async (topic, format, version, order) => registry.encode(await register(`${topic}-value`, format, version), order),
    decode: (topic, format, bytes) => registry.decode(bytes, { AVRO: { readerSchema: JSON.parse(text('avro', 2)) } }),
  };
});
