using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Milena.Security.Auditing;

/// <summary>
/// Writes events as CloudEvents 1.0 in JSON. Types and fields are named as in Confluent's audit log, so that the same
/// tools can read them.
/// </summary>
public sealed class CloudEvents(string clusterId)
{
    /// <summary>
    /// The record header by which the CloudEvents Kafka binding distinguishes a whole event from bare data.
    /// </summary>
    public const string ContentTypeHeader = "content-type";

    public const string ContentType = "application/cloudevents+json; charset=UTF-8";

    private const string TypePrefix = "io.confluent.kafka.server/";

    private static readonly JsonWriterOptions WriterOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly string _source = $"crn:///kafka={clusterId}";

    /// <returns>One line of UTF-8, without a line break.</returns>
    public byte[] Write(AuditEvent happened)
    {
        using var stream = new MemoryStream();
        using (var json = new Utf8JsonWriter(stream, WriterOptions))
        {
            var subject = happened is AuditEvent.Decision { Resource: var resource }
                ? FormatResourceName(resource)
                : _source;
            var type = happened is AuditEvent.Decision ? "authorization" : "authentication";
            json.WriteStartObject();
            json.WriteString("specversion", "1.0");
            json.WriteString("id", Guid.NewGuid());
            json.WriteString("source", _source);
            json.WriteString("type", TypePrefix + type);
            json.WriteString("subject", subject);
            json.WriteString("time", FormatTime(happened.Time));
            json.WriteString("datacontenttype", "application/json");
            json.WriteStartObject("data");
            json.WriteString("serviceName", _source);
            json.WriteString("methodName", happened.Method);
            json.WriteString("resourceName", subject);
            if (happened is AuditEvent.Decision decision)
            {
                WriteDecision(json, decision);
            }
            else if (happened is AuditEvent.FailedLogin login)
            {
                WriteFailedLogin(json, login);
            }

            json.WriteStartObject("requestMetadata");
            json.WriteStartArray("clientAddress");
            json.WriteStartObject();
            json.WriteString("ip", happened.Host);
            json.WriteEndObject();
            json.WriteEndArray();
            json.WriteEndObject();
            if (happened.LastTime is { } lastTime)
            {
                json.WriteNumber("count", happened.Count);
                json.WriteString("lastTime", FormatTime(lastTime));
            }

            json.WriteEndObject();
            json.WriteEndObject();
        }

        return stream.ToArray();
    }

    private static string FormatTime(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    private static void WriteDecision(Utf8JsonWriter json, AuditEvent.Decision decision)
    {
        json.WriteStartObject("authenticationInfo");
        json.WriteString("principal", decision.Principal.ToString());
        json.WriteEndObject();
        json.WriteStartObject("authorizationInfo");
        json.WriteBoolean("granted", decision.IsGranted);
        json.WriteString("operation", decision.Operation.ToString());
        json.WriteString("resourceType", decision.Resource.Type.ToString());
        json.WriteString("resourceName", decision.Resource.Name);
        json.WriteString("patternType", "LITERAL");
        json.WriteEndObject();
        json.WriteStartObject("request");
        if (decision.CorrelationId is { } id)
        {
            json.WriteString("correlationId", id.ToString(CultureInfo.InvariantCulture));
        }

        if (decision.ClientId is { } client)
        {
            json.WriteString("clientId", client);
        }

        if (decision.About.Count > 0)
        {
            json.WriteStartArray("about");
            foreach (var name in decision.About)
            {
                json.WriteStringValue(name);
            }

            json.WriteEndArray();
        }

        if (decision.Path is { } path)
        {
            json.WriteString("path", path);
        }

        json.WriteEndObject();
    }

    private static void WriteFailedLogin(Utf8JsonWriter json, AuditEvent.FailedLogin login)
    {
        json.WriteStartObject("authenticationInfo");
        json.WriteStartObject("metadata");
        json.WriteString("mechanism", login.Mechanism);
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteStartObject("result");
        json.WriteString("status", "UNAUTHENTICATED");
        json.WriteString("message", login.Reason);
        json.WriteEndObject();
    }

    private string FormatResourceName(Resource resource) => resource.Type switch
    {
        ResourceType.Topic => $"{_source}/topic={Uri.EscapeDataString(resource.Name)}",
        ResourceType.Group => $"{_source}/group={Uri.EscapeDataString(resource.Name)}",
        ResourceType.TransactionalId => $"{_source}/transactional-id={Uri.EscapeDataString(resource.Name)}",
        _ => _source,
    };
}
