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

    /// <summary>The manifest that an event adapter has assigned to the event.</summary>
    public const string AdapterManifest = "akka.adapter.manifest";

    /// <summary>The name of a type that was added to the options.</summary>
    public const string TypeName = "akka.type";

    /// <summary>On a deletion mark: its <see cref="DeletionMark.DiscardedTo"/>.</summary>
    public const string DiscardedTo = "akka.discarded.to";

    public const string SerializerId = "akka.serializer.id";
    public const string SerializerManifest = "akka.serializer.manifest";

    /// <summary>Throws for an unpaired surrogate, which the default encoding silently replaces.</summary>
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
