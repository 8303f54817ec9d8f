// What the registry's two clients for Node.js share: records travel with kafkajs. See ../README.md.
const { readFileSync } = require('fs');
const { join } = require('path');
const { Kafka, Partitioners, logLevel } = require('kafkajs');

// By default a connection has 1 s to be made and to tell its versions, and a client gives up after about 10 s of retries.
const timeouts = { connectionTimeout: 170000, requestTimeout: 170000, retry: { retries: 10 } };
const extensions = { avro: 'avsc', json: 'json', protobuf: 'proto' };
exports.file = (format, version) => join(__dirname, `order-${version}.${extensions[format]}`);
exports.text = (format, version) => readFileSync(exports.file(format, version), 'utf8');

/**
 * Runs the command that the program was given.
 * @param connect makes of the registry's address the client's own `register(subject, format, version)`, whose error tells the status,
 * `encode(topic, format, version, order)` and `decode(topic, format, bytes)`.
 */
exports.run = async connect => {
  const [command, address, registry, ...rest] = process.argv.slice(2);
  const kafka = new Kafka({ brokers: [address], ...timeouts, logLevel: logLevel.ERROR });
  const client = connect(registry);
  const commands = {
    async 'write-orders'(prefix) {
      const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
      await producer.connect();
      for (const format of Object.keys(extensions)) {
        const topic = `${prefix}-${format}`;
        for (const order of [{ id: 1, item: 'é 1' }, { id: 2, item: 'é 2', quantity: 5 }]) {
          await producer.send({ topic, messages: [{ value: await client.encode(topic, format, order.id, order) }] });
        }
        const status = await client.register(`${topic}-value`, format, 3).then(() => 'registered', error => error.status);
        console.log(`${topic} ${status}`);
      }
      await producer.disconnect();
    },

    async 'read-orders'(...topics) {
      const consumer = kafka.consumer({ groupId: `read-${process.pid}`, maxWaitTimeInMs: 300 });
      await consumer.connect();
      await consumer.subscribe({ topics, fromBeginning: true });
      let left = 2 * topics.length;
      await new Promise((done, failed) => consumer.run({
        eachMessage: async ({ topic, message }) => {
          try {
            const order = await client.decode(topic, topic.split('-').pop(), message.value);
            console.log([topic, order.id, order.item, order.quantity || '-'].join('\t'));
          } catch (error) {
            failed(error);
          }
          if (--left === 0) done();
        },
      }));
      await consumer.disconnect();
    },
  };
  await commands[command](...rest).then(() => process.exit(0), error => { console.error(error); process.exit(1); });
};
