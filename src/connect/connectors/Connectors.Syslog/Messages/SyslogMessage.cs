using Milena.Connect.Api;

namespace Milena.Connectors.Syslog;

/// <summary>The content of one message. Absent fields are null.</summary>
/// <param name="Type">RFC3164, RFC5424, CEF, or UNKNOWN for a text in which nothing was recognized.</param>
internal sealed record SyslogMessage(string Type, string RawMessage, string Message)
{
    public const string Rfc3164 = "RFC3164";
    public const string Rfc5424 = "RFC5424";
    public const string Cef = "CEF";
    public const string Unknown = "UNKNOWN";

    /// <summary>The record schema, which has the same fields as in Confluent's connector.</summary>
    public static readonly Schema Schema = Schema.OfStruct(
        "io.confluent.syslog.SyslogMessage",
        new Field("date", LogicalTypes.TimestampSchema),
        new Field("type", Schema.String),
        new Field("message", Schema.String.Optional()),
        new Field("rawMessage", Schema.String.Optional()),
        new Field("remoteAddress", Schema.String.Optional()),
        new Field("host", Schema.String.Optional()),
        new Field("facility", Schema.Int32.Optional()),
        new Field("level", Schema.Int32.Optional()),
        new Field("version", Schema.Int32.Optional()),
        new Field("tag", Schema.String.Optional()),
        new Field("appName", Schema.String.Optional()),
        new Field("processId", Schema.String.Optional()),
        new Field("messageId", Schema.String.Optional()),
        new Field("structuredData", Schema.OfMap(Schema.String, Schema.OfMap(Schema.String, Schema.String)).Optional()),
        new Field("deviceVendor", Schema.String.Optional()),
        new Field("deviceProduct", Schema.String.Optional()),
        new Field("deviceVersion", Schema.String.Optional()),
        new Field("deviceEventClassId", Schema.String.Optional()),
        new Field("name", Schema.String.Optional()),
        new Field("severity", Schema.String.Optional()),
        new Field("extension", Schema.OfMap(Schema.String, Schema.String).Optional()));

    public DateTimeOffset? Date { get; init; }

    public string? Host { get; init; }

    /// <summary>The program or part of the system: 4 is security, 16 to 23 are for local use.</summary>
    public int? Facility { get; init; }

    /// <summary>0 is an emergency, 3 an error, 6 information, 7 for debugging.</summary>
    public int? Level { get; init; }

    public int? Version { get; init; }

    public string? Tag { get; init; }

    public string? AppName { get; init; }

    public string? ProcessId { get; init; }

    public string? MessageId { get; init; }

    public IReadOnlyDictionary<object, object?>? StructuredData { get; init; }

    public CefEvent? Event { get; init; }

    /// <param name="received">The time of receipt, which is used if the message has no timestamp.</param>
    public Struct ToStruct(string remoteAddress, DateTimeOffset received) => new(Schema)
    {
        ["date"] = (Date ?? received).UtcDateTime,
        ["type"] = Type,
        ["message"] = Message,
        ["rawMessage"] = RawMessage,
        ["remoteAddress"] = remoteAddress,
        ["host"] = Host,
        ["facility"] = Facility,
        ["level"] = Level,
        ["version"] = Version,
        ["tag"] = Tag,
        ["appName"] = AppName,
        ["processId"] = ProcessId,
        ["messageId"] = MessageId,
        ["structuredData"] = StructuredData,
        ["deviceVendor"] = Event?.Vendor,
        ["deviceProduct"] = Event?.Product,
        ["deviceVersion"] = Event?.ProductVersion,
        ["deviceEventClassId"] = Event?.ClassId,
        ["name"] = Event?.Name,
        ["severity"] = Event?.Severity,
        ["extension"] = Event?.Extension,
    };
}
