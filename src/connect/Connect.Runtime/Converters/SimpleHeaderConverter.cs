using System.Text;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Header values as texts. What is read gets the type that its text looks like.</summary>
[Plugin("org.apache.kafka.connect.storage.SimpleHeaderConverter")]
public sealed class SimpleHeaderConverter : HeaderConverter
{
    public override ConfigDefinition Config { get; } = [];

    public override void Start(ConfigValues config)
    {
    }

    public override byte[]? Write(string topic, Header header) => header.Value is null ? null : Encoding.UTF8.GetBytes(ValueText.Write(header.Value));

    public override SchemaAndValue Read(string topic, string name, byte[]? bytes) => bytes is null ? default : ValueText.Read(Encoding.UTF8.GetString(bytes));
}
