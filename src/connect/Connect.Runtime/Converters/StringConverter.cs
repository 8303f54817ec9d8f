using System.Text;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Converts strings. Other values are written as Java would format them.</summary>
[Plugin("org.apache.kafka.connect.storage.StringConverter")]
public sealed class StringConverter : PlainConverter
{
    private const string EncodingName = "converter.encoding";

    private static readonly Schema OptionalString = Schema.String.Optional();

    private Encoding _encoding = Encoding.UTF8;

    public override ConfigDefinition Config { get; } =
    [
        new(EncodingName, ConfigType.String, "The name of the character set, such as UTF-8 or ISO-8859-1.")
        {
            Default = "UTF-8", Importance = ConfigImportance.High, DisplayName = "Encoding",
            FindProblem = value => FindEncoding((string)value) is null ? "There is no such character set" : null,
        },
    ];

    public override void Start(ConfigValues config, bool isKey) =>
        _encoding = FindEncoding(config.GetString(EncodingName))!;

    internal override byte[]? Write(SchemaAndValue data) =>
        data.Value is null ? null : _encoding.GetBytes(JavaText.Of(data.Value));

    internal override SchemaAndValue Read(byte[]? bytes) =>
        new(OptionalString, bytes is null ? null : _encoding.GetString(bytes));

    private static Encoding? FindEncoding(string name)
    {
        try
        {
            return Encoding.GetEncoding(name.Equals("UTF8", StringComparison.OrdinalIgnoreCase) ? "UTF-8" : name);
        }
        catch (ArgumentException)
        {
            return null;
        }
    }
}

/// <summary>The string converter for header values.</summary>
[Plugin("org.apache.kafka.connect.storage.StringConverter")]
public sealed class StringHeaderConverter() : PlainHeaderConverter(new StringConverter());
