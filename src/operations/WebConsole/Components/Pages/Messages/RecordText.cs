using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Milena.WebConsole.Components.Pages.Messages;

/// <summary>Formats the JSON and bytes of records for display.</summary>
internal static class RecordText
{
    /// <summary>The most levels that a record's JSON has.</summary>
    private const int MaxDepth = 1000;

    public static JsonSerializerOptions Indented { get; } =
        new() { WriteIndented = true, MaxDepth = MaxDepth, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Creates a hex dump with 16 bytes per line, each line with its position and ASCII text.</summary>
    public static string Dump(string hex, int maxBytes)
    {
        const int width = 16;
        var text = new StringBuilder();
        var bytes = Convert.FromHexString(hex.AsSpan(0, Math.Min(hex.Length, 2 * maxBytes)));
        foreach (var (row, line) in bytes.Chunk(width).Index())
        {
            var digits = string.Join(' ', line.Select(value => value.ToString("x2", CultureInfo.InvariantCulture)));
            var letters = string.Concat(line.Select(value => value is >= 32 and < 127 ? (char)value : '.'));
            text.Append(CultureInfo.InvariantCulture, $"{row * width:x4}  {digits,-3 * width} {letters}\n");
        }

        return text.ToString();
    }
}
