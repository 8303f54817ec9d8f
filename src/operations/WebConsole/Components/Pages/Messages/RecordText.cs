using System.Text.Encodings.Web;
using System.Text.Json;

namespace Milena.WebConsole.Components.Pages.Messages;

/// <summary>How the JSON of records is read and written for people.</summary>
internal static class RecordText
{
    /// <summary>The most levels that a record's JSON has.</summary>
    private const int MaxDepth = 1000;

    public static JsonSerializerOptions Indented { get; } =
        new() { WriteIndented = true, MaxDepth = MaxDepth, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
}
