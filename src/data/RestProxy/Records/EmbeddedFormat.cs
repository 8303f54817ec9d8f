using Milena.Schemas;

namespace Milena.RestProxy.Records;

/// <summary>The format of record keys and values, which determines how they are represented in JSON.</summary>
internal enum EmbeddedFormat
{
    /// <summary>Any bytes, as a string in base64.</summary>
    Binary,

    /// <summary>JSON texts, as they are.</summary>
    Json,

    /// <summary>Strings in UTF-8.</summary>
    String,

    // The others have schemas in a registry.
    Avro,
    JsonSchema,
    Protobuf,
}

/// <summary>Whether data is the key or the value of a record.</summary>
internal enum KeyOrValue
{
    Key,
    Value,
}

/// <summary>How the subject is named if a request does not name one.</summary>
internal enum SubjectNameStrategy
{
    TopicName,
    RecordName,
    TopicRecordName,
}

internal static class EmbeddedFormats
{
    /// <summary>Reads the names of Confluent's APIs, such as <c>JSONSCHEMA</c>, in any case.</summary>
    public static EmbeddedFormat? Find(string name) => name.ToUpperInvariant() switch
    {
        "BINARY" => EmbeddedFormat.Binary,
        "JSON" => EmbeddedFormat.Json,
        "STRING" => EmbeddedFormat.String,
        "AVRO" => EmbeddedFormat.Avro,
        "JSONSCHEMA" => EmbeddedFormat.JsonSchema,
        "PROTOBUF" => EmbeddedFormat.Protobuf,
        _ => null,
    };

    extension(EmbeddedFormat format)
    {
        public bool HasSchema => format >= EmbeddedFormat.Avro;

        /// <summary>The name in Confluent's APIs, such as <c>JSONSCHEMA</c>.</summary>
        public string Name => format switch
        {
            EmbeddedFormat.Binary => "BINARY",
            EmbeddedFormat.Json => "JSON",
            EmbeddedFormat.String => "STRING",
            EmbeddedFormat.Avro => "AVRO",
            EmbeddedFormat.JsonSchema => "JSONSCHEMA",
            _ => "PROTOBUF",
        };

        internal SchemaFormat SchemaFormat => format switch
        {
            EmbeddedFormat.Avro => SchemaFormat.Avro,
            EmbeddedFormat.JsonSchema => SchemaFormat.Json,
            EmbeddedFormat.Protobuf => SchemaFormat.Protobuf,
            _ => throw new ArgumentOutOfRangeException(nameof(format), format, "The format has no schemas."),
        };
    }

    extension(SchemaFormat format)
    {
        public EmbeddedFormat Embedded => format switch
        {
            SchemaFormat.Avro => EmbeddedFormat.Avro,
            SchemaFormat.Json => EmbeddedFormat.JsonSchema,
            _ => EmbeddedFormat.Protobuf,
        };
    }
}
