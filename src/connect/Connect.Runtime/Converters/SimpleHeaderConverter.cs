using System.Text;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Writes header values as strings. On reading, the type is inferred from the string.</summary>
[Plugin("org.apache.kafka.connect.storage.SimpleHeaderConverter")]
public sealed class SimpleHeaderConverter : HeaderConverter
{
    public override ConfigDefinition Config { get; } = [];

    public override void Start(ConfigValues config)
    {
    }

    public override byte[]? Write(string topic, Header header) =>
        header.Value is null ? null : Encoding.UTF8.GetBytes(ValueText.Write(header.Value));

    public override SchemaAndValue Read(string topic, string name, byte[]? bytes) =>
        bytes is null ? default : ValueText.Read(Encoding.UTF8.GetString(bytes));
}
