// kafkajs; see ../README.md.
const { readFileSync } = require('fs');
const { AssignerProtocol: { MemberAssignment, MemberMetadata }, Kafka, CompressionTypes, Partitioners, logLevel } = require('kafkajs');

const codecs = { none: CompressionTypes.None, gzip: CompressionTypes.GZIP };
const [command, address, ...rest] = process.argv.slice(2);
// A file has the options of a client that logs in.
const connection = address.endsWith('.json') ? JSON.parse(readFileSync(address, 'utf8')) : { brokers: [address] };
// By default a connection has 1 s to be made and to tell its versions, and a client gives up after about 10 s of retries.
const timeouts = { connectionTimeout: 170000, requestTimeout: 170000, retry: { retries: 10 } };
const kafka = new Kafka({ ...connection, ...timeouts, logLevel: logLevel.ERROR });
// Members hear of the others with a heartbeat, and end when their last fetch does.
const quick = { heartbeatInterval: 300, maxWaitTimeInMs: 300 };
const text = data => data === null ? '-' : data.toString();

// The library's own way to share partitions out has a name that no other client knows. With this one it can be in their groups.
const range = ({ cluster }) => ({
  name: 'range',
  // As that of the library's own: newer ones have fields that it does not write.
  version: 0,
  async assign({ members, topics }) {
    const ids = members.map(member => member.memberId).sort();
    const shares = Object.fromEntries(ids.map(id => [id, {}]));
    for (const topic of topics) {
      const partitions = cluster.findTopicPartitionMetadata(topic).map(one => one.partitionId).sort((a, b) => a - b);
      const size = Math.ceil(partitions.length / ids.length);
      ids.forEach((id, index) => { shares[id][topic] = partitions.slice(index * size, (index + 1) * size); });
    }
    return ids.map(id => ({ memberId: id, memberAssignment: MemberAssignment.encode({ version: 0, assignment: shares[id], userData: Buffer.alloc(0) }) }));
  },
  protocol({ topics }) {
    return { name: this.name, metadata: MemberMetadata.encode({ version: this.version, topics, userData: Buffer.alloc(0) }) };
  },
});

// If one partition is still starting, the producer sends the whole request again, and the others get their records twice.
const awaitLeaders = async (admin, topic) => {
  while (true) {
    try {
      return await admin.fetchTopicOffsets(topic);
    } catch (error) {
      if (error.type !== 'NOT_LEADER_FOR_PARTITION') throw error;
      await new Promise(done => setTimeout(done, 100));
    }
  }
};

const commands = {
  async produce(prefix, count) {
    const admin = kafka.admin();
    await admin.connect();
    const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
    await producer.connect();
    for (const [codec, compression] of Object.entries(codecs)) {
      const topic = `${prefix}-${codec}`;
      await admin.createTopics({ topics: [{ topic, numPartitions: 3 }], timeout: 170000 });
      await awaitLeaders(admin, topic);
      const messages = [...Array(Number(count)).keys()].map(i => ({
        key: i % 5 === 4 ? null : `key-${i % 20}`,
        value: i % 7 === 6 && i % 5 !== 4 ? null : `value ${i} é`,
        headers: { n: String(i) },
      }));
      await producer.send({ topic, compression, messages, acks: -1 });
      console.log(topic);
    }
    await producer.disconnect();
    await admin.disconnect();
  },

  // The library reads in groups only, so each topic is read by a group of its own.
  async read(count, ...topics) {
    for (const topic of topics.filter(name => Object.keys(codecs).some(codec => name.endsWith(`-${codec}`)))) {
      const consumer = kafka.consumer({ ...quick, groupId: `read-${topic}-${process.pid}` });
      await consumer.connect();
      await consumer.subscribe({ topic, fromBeginning: true });
      let left = Number(count);
      await new Promise(done => consumer.run({
        eachMessage: async ({ partition, message }) => {
          if (left-- > 0) console.log([topic, partition, text(message.key), text(message.value), text(message.headers.n)].join('\t'));
          if (left === 0) done();
        },
      }));
      // Not awaited: the next topic does not depend on it, and Node.js ends without a word if a promise of the library is never settled.
      consumer.disconnect();
    }
  },

  async seek(topic, kind, place) {
    const consumer = kafka.consumer({ ...quick, groupId: `seek-${process.pid}` });
    let offset = place;
    if (kind === 'timestamp') {
      const admin = kafka.admin();
      await admin.connect();
      offset = (await admin.fetchTopicOffsetsByTimestamp(topic, Number(place))).find(one => one.partition === 0).offset;
      await admin.disconnect();
    }
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    const first = new Promise(done => consumer.run({
      eachMessage: async ({ partition, message }) => {
        if (partition === 0 && BigInt(message.offset) >= BigInt(offset)) done(message.offset);
      },
    }));
    consumer.seek({ topic, partition: 0, offset });
    console.log(await first);
    await consumer.disconnect();
  },

  async group(topic, groupId) {
    const consumer = kafka.consumer({ ...quick, groupId, sessionTimeout: 10000, partitionAssigners: [range] });
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({
      autoCommit: false,
      eachMessage: async ({ partition, message }) => {
        await consumer.commitOffsets([{ topic, partition, offset: String(BigInt(message.offset) + 1n) }]);
        console.log(`${partition} ${message.offset}`);
      },
    });
    await new Promise(done => process.stdin.on('end', done).resume());
    await consumer.disconnect();
  },
};

// A consumer that has crashed settles no promise. Node.js would then end with 0, and the library's error would not be shown.
process.on('beforeExit', () => { console.error(`The command ${command} has not finished.`); process.exit(1); });
// process.exit drops the output that still waits for a full pipe.
const exit = () => process.stdout.write('', () => process.exit(0));
commands[command](...rest).then(exit, error => { console.error(error); process.exit(1); });
