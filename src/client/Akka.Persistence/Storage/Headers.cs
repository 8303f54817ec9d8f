using System.Globalization;
using System.Text;

namespace Milena.Akka.Persistence.Storage;

/// <summary>The headers of events and snapshots. All values are text in UTF-8.</summary>
internal static class Headers
{
    public const string SequenceNr = "akka.sequence.nr";
    public const string Writer = "akka.writer";
    public const string Tag = "akka.tag";

    /// <summary>Marks the first event of a persistence id, which need not have the sequence number 1.</summary>
    public const string First = "akka.first";

    /// <summary>What an event adapter has named the event.</summary>
    public const string AdapterManifest = "akka.adapter.manifest";

    /// <summary>The name of a type that was added to the options.</summary>
    public const string TypeName = "akka.type";

    public const string SerializerId = "akka.serializer.id";
    public const string SerializerManifest = "akka.serializer.manifest";

    /// <summary>Throws for half of a surrogate pair, which the default encoding replaces in silence.</summary>
    public static UTF8Encoding StrictUtf8 { get; } =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static KeyValuePair<string, byte[]?> Of(string name, string value) => new(name, StrictUtf8.GetBytes(value));

    public static KeyValuePair<string, byte[]?> Of(string name, long value) =>
        Of(name, value.ToString(CultureInfo.InvariantCulture));

    public static string? GetText(this IReadOnlyList<KeyValuePair<string, byte[]?>> headers, string name) =>
        headers.LastOrDefault(header => header.Key == name).Value is { } value ? Encoding.UTF8.GetString(value) : null;

    /// <returns>Null if the header is missing or no number.</returns>
    public static long? GetNumber(this IReadOnlyList<KeyValuePair<string, byte[]?>> headers, string name) =>
        long.TryParse(
            headers.GetText(name), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number
            : null;
}
