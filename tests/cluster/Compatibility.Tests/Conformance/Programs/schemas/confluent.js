// @confluentinc/schemaregistry; see ../README.md.
const { execFileSync } = require('child_process');
const { mkdtempSync, readFileSync, rmSync } = require('fs');
const { tmpdir } = require('os');
const { dirname, join } = require('path');
const { create, createFileRegistry, createMutableRegistry, fromBinary } = require('@bufbuild/protobuf');
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt');
const confluent = require('@confluentinc/schemaregistry');
const { file, run, text } = require('./client');

const { VALUE } = confluent.SerdeType;
const types = { avro: 'Avro', json: 'Json', protobuf: 'Protobuf' };

// The message's type, as protoc describes it.
const messageType = version => {
  const path = file('protobuf', version);
  const folder = mkdtempSync(join(tmpdir(), 'milena-protoc-'));
  try {
    const descriptors = join(folder, 'descriptors');
    execFileSync('protoc', [`--descriptor_set_out=${descriptors}`, `--proto_path=${dirname(path)}`, path]);
    return createFileRegistry(fromBinary(FileDescriptorSetSchema, readFileSync(descriptors))).getMessage('shop.Order');
  } finally {
    rmSync(folder, { recursive: true });
  }
};

run(url => {
  const client = new confluent.SchemaRegistryClient({ baseURLs: [url] });
  const register = (subject, format, version) => client.register(subject, { schemaType: format.toUpperCase(), schema: text(format, version) });
  return {
    register,
    async encode(topic, format, version, order) {
      if (format === 'protobuf') {
        const type = messageType(version);
        const config = { autoRegisterSchemas: true, registry: createMutableRegistry(type) };
        return new confluent.ProtobufSerializer(client, VALUE, config).serialize(topic, create(type, order));
      }
      const useSchemaId = await register(`${topic}-value`, format, version);
      return new confluent[`${types[format]}Serializer`](client, VALUE, { useSchemaId }).serialize(topic, order);
    },
    decode: (topic, format, bytes) => new confluent[`${types[format]}Deserializer`](client, VALUE, { useLatestVersion: true }).deserialize(topic, bytes),
  };
});
