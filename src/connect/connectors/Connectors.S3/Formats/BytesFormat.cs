using System.Buffers;
using System.Text;

namespace Milena.Connectors.S3;

/// <summary>Writes each record's bytes unchanged, followed by a separator.</summary>
internal sealed class BytesFormat(StreamCompression compression, string extension, string separator) : RecordFormat
{
    private readonly byte[] _separator = Encoding.UTF8.GetBytes(separator);

    public override string Extension => extension + compression.Extension;

    /// <summary>Reads the raw setting: parsed settings are trimmed, and a separator may be white space.</summary>
    public static string GetSeparator(ConfigValues config) =>
        config.Settings.GetValueOrDefault(FormatConfig.BytesSeparator) ?? "\n";

    public override ObjectContent Begin() => new Pieces(compression, _separator);

    private sealed class Pieces(StreamCompression compression, byte[] separator) : StreamContent(compression)
    {
        public override void Add(Schema? schema, object? value, IBufferWriter<byte> to)
        {
            switch (value)
            {
                case byte[] bytes:
                    to.Write(bytes);
                    break;
                case string text:
                    Encoding.UTF8.GetBytes(text, to);
                    break;
                default:
                    throw new DataException(
                        $"The ByteArrayFormat writes bytes and texts, and this is {value?.GetType().Name ?? "null"}. "
                        + "The ByteArrayConverter leaves records as they are: set it as value.converter.");
            }

            to.Write(separator);
        }
    }
}
