using System.Buffers;
using System.Text;

namespace Milena.Connectors.S3;

/// <summary>Writes each record's bytes unchanged, followed by a separator.</summary>
internal sealed class BytesFormat(
    StreamCompression compression, string extension, string separator, IPluginContext context) : RecordFormat
{
    private readonly byte[] _separator = Encoding.UTF8.GetBytes(separator);
    private bool _hasReportedSeparator;

    public override string Extension => extension + compression.Extension;

    /// <summary>Reads the raw setting: parsed settings are trimmed, and a separator may be white space.</summary>
    public static string GetSeparator(ConfigValues config) =>
        config.Settings.GetValueOrDefault(FormatConfig.BytesSeparator) ?? "\n";

    public override ObjectContent Begin() => new Pieces(compression, this);

    /// <summary>A record with the separator is written too, because its reader may not split at separators.</summary>
    private void WriteRecord(ReadOnlySpan<byte> bytes, IBufferWriter<byte> to)
    {
        if (!_hasReportedSeparator && _separator.Length > 0 && bytes.IndexOf(_separator) >= 0)
        {
            _hasReportedSeparator = true;
            context.ReportDataLoss(
                "separator",
                "A record contains the separator, so a source would restore it as several records. "
                + $"Set {FormatConfig.BytesSeparator} to a text that no record contains.");
        }

        to.Write(bytes);
        to.Write(_separator);
    }

    private sealed class Pieces(StreamCompression compression, BytesFormat format) : StreamContent(compression)
    {
        public override void Add(Schema? schema, object? value, IBufferWriter<byte> to)
        {
            switch (value)
            {
                case byte[] bytes:
                    format.WriteRecord(bytes, to);
                    break;
                case string text:
                    format.WriteRecord(Encoding.UTF8.GetBytes(text), to);
                    break;
                default:
                    throw new DataException(
                        $"The ByteArrayFormat writes bytes and texts, and this is {value?.GetType().Name ?? "null"}. "
                        + "The ByteArrayConverter leaves records as they are: set it as value.converter.");
            }
        }
    }
}
