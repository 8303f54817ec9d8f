"""The schema registry's client of confluent-kafka for Python; see ../README.md."""
import pathlib
import subprocess
import sys
import tempfile

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.avro import CachedSchemaRegistryClient, loads
from confluent_kafka.avro.serializer.message_serializer import MessageSerializer
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

SCHEMAS = pathlib.Path(__file__).parent
EXTENSIONS = {"avro": "avsc", "json": "json", "protobuf": "proto"}
ORDERS = [{"id": 1, "item": "é 1"}, {"id": 2, "item": "é 2", "quantity": 5}]


def file(form, version):
    return SCHEMAS / f"order-{version}.{EXTENSIONS[form]}"


def text(form, version):
    return file(form, version).read_text(encoding="utf-8")


def message_type(version):
    """The message's class, from its description by protoc."""
    with tempfile.NamedTemporaryFile() as output:
        subprocess.run(["protoc", f"--descriptor_set_out={output.name}", f"--proto_path={SCHEMAS}", file("protobuf", version)], check=True)
        described = descriptor_pb2.FileDescriptorSet.FromString(pathlib.Path(output.name).read_bytes()).file[0]
    pool = descriptor_pool.DescriptorPool()
    pool.Add(described)
    return message_factory.MessageFactory(pool).GetPrototype(pool.FindMessageTypeByName("shop.Order"))


def encode(url, topic, form, version, order):
    if form == "avro":
        return MessageSerializer(CachedSchemaRegistryClient({"url": url})).encode_record_with_schema(topic, loads(text(form, version)), order)
    context = SerializationContext(topic, MessageField.VALUE)
    registry = SchemaRegistryClient({"url": url})
    if form == "json":
        return JSONSerializer(text(form, version), registry)(order, context)
    message = message_type(version)
    return ProtobufSerializer(message, registry)(message(**order), context)


def decode(url, topic, form, data):
    """Each reader knows version 2."""
    if form == "avro":
        return MessageSerializer(CachedSchemaRegistryClient({"url": url}), reader_value_schema=loads(text(form, 2))).decode_message(data)
    context = SerializationContext(topic, MessageField.VALUE)
    if form == "json":
        return JSONDeserializer(text(form, 2))(data, context)
    order = ProtobufDeserializer(message_type(2))(data, context)
    return {"id": order.id, "item": order.item, "quantity": order.quantity}


def write_orders(address, url, prefix):
    producer = Producer({"bootstrap.servers": address})
    for form in EXTENSIONS:
        topic = f"{prefix}-{form}"
        for order in ORDERS:
            producer.produce(topic, encode(url, topic, form, order["id"], order))
        try:
            status = SchemaRegistryClient({"url": url}).register_schema(f"{topic}-value", Schema(text(form, 3), form.upper()))
        except SchemaRegistryError as refused:
            status = refused.http_status_code
        print(topic, status)
    if producer.flush(170):
        sys.exit("not all records were acknowledged")


def read_orders(address, url, *topics):
    consumer = Consumer({"bootstrap.servers": address, "group.id": "unused", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0) for topic in topics])
    for _ in range(len(ORDERS) * len(topics)):
        message = consumer.poll(170)
        if message is None or message.error():
            sys.exit(f"no record: {message and message.error()}")
        order = decode(url, message.topic(), message.topic().split("-")[-1], message.value())
        print(message.topic(), order["id"], order["item"], order.get("quantity") or "-", sep="\t")
    consumer.close()


globals()[sys.argv[1].replace("-", "_")](*sys.argv[2:])
