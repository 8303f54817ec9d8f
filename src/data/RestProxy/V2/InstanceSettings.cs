using System.Globalization;
using System.Text.Json;
using System.Xml;
using Milena.RestProxy.Records;

namespace Milena.RestProxy.V2;

/// <summary>The settings with which a client creates a consumer instance.</summary>
internal sealed record InstanceSettings
{
    /// <summary>The highest value that a client may set for <c>fetch.min.bytes</c>.</summary>
    private const int MaxMinBytes = 10_000_000;

    private const string ByDuration = "by_duration:";

    /// <summary>Null to let the proxy generate a name.</summary>
    public string? Name { get; init; }

    public EmbeddedFormat Format { get; init; } = EmbeddedFormat.Binary;

    /// <summary>The default is that of Kafka's consumers.</summary>
    public OffsetReset OffsetReset { get; init; } = OffsetReset.Latest;

    /// <summary>Whether offsets are committed automatically (<c>auto.commit.enable</c>).</summary>
    public bool IsCommitting { get; init; } = true;

    /// <summary>The minimum size of records that a read waits for; null for the proxy's default behavior.</summary>
    public int? MinBytes { get; init; }

    public TimeSpan? ReadTimeout { get; init; }

    /// <exception cref="RejectedException">A setting is unknown, or its value is invalid.</exception>
    public static InstanceSettings Read(JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Object)
        {
            throw V2Errors.Malformed(
                "The request's body must be a JSON object, such as {\"name\": \"my_instance\", \"format\": \"json\"}.");
        }

        var settings = new InstanceSettings();
        string? id = null;
        foreach (var field in json.EnumerateObject().Where(field => field.Value.ValueKind != JsonValueKind.Null))
        {
            var text = field.ReadText();
            switch (field.ReadName())
            {
                case "id":
                    id = text;
                    break;
                case "name":
                    settings = settings with { Name = text };
                    break;
                case "format":
                    settings = settings with { Format = ParseFormat(text) };
                    break;
                case "auto.offset.reset":
                    settings = settings with { OffsetReset = ParseOffsetReset(text) };
                    break;
                case "auto.commit.enable":
                    settings = settings with { IsCommitting = ParseBoolean(field.Name, text) };
                    break;
                case "fetch.min.bytes" or "responseMinBytes":
                    settings = settings with { MinBytes = ParseMinBytes(field.Name, text) };
                    break;
                case "consumer.request.timeout.ms" or "requestWaitMs":
                    settings = settings with
                    {
                        ReadTimeout = TimeSpan.FromMilliseconds(ParseInteger(field.Name, text)),
                    };
                    break;
                default:
                    throw V2Errors.UnknownField(field.Name);
            }
        }

        // "id" is the old name of "name", and takes precedence.
        settings = settings with { Name = id ?? settings.Name };
        if (settings.Name is "")
        {
            throw V2Errors.InvalidConsumer("The name of an instance cannot be empty.");
        }

        return settings;
    }

    private static EmbeddedFormat ParseFormat(string text)
    {
        var format = EmbeddedFormats.Find(text);
        if (format is null or EmbeddedFormat.String)
        {
            throw V2Errors.Malformed(
                $"'{text}' is no format of an instance. Give binary, json, avro, jsonschema or protobuf.");
        }

        return format.Value;
    }

    private static bool ParseBoolean(string name, string text)
    {
        if (!bool.TryParse(text, out var value))
        {
            throw V2Errors.InvalidConsumer($"{name} must be true or false, not {text}.");
        }

        return value;
    }

    private static OffsetReset ParseOffsetReset(string text)
    {
        try
        {
            return text.ToLowerInvariant() switch
            {
                "earliest" => OffsetReset.Earliest,
                "latest" => OffsetReset.Latest,
                "none" => OffsetReset.None,
                var age when age.StartsWith(ByDuration, StringComparison.Ordinal) =>
                    OffsetReset.ByDuration(XmlConvert.ToTimeSpan(text[ByDuration.Length..])),
                _ => throw new FormatException(),
            };
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentOutOfRangeException)
        {
            throw V2Errors.InvalidConsumer(
                $"auto.offset.reset must be earliest, latest, none, or a duration such as by_duration:PT1H, not {text}.");
        }
    }

    private static int? ParseMinBytes(string name, string text)
    {
        const int unset = -1;
        var bytes = ParseInteger(name, text, lowest: unset);
        if (bytes > MaxMinBytes)
        {
            throw new RejectedException(40001, $"{name} may be up to {MaxMinBytes}, and is {text}.");
        }

        return bytes == unset ? null : bytes;
    }

    private static int ParseInteger(string name, string text, int lowest = 0)
    {
        if (!int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            || number < lowest)
        {
            throw V2Errors.InvalidConsumer($"{name} must be a whole number from {lowest} on, not {text}.");
        }

        return number;
    }
}
