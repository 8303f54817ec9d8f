using System.Collections.Concurrent;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Milena.Connectors.Tests.Http;

namespace Milena.Connectors.Tests.Salesforce;

/// <summary>
/// A local mock of Salesforce's REST API and Streaming API that follows their documentation.
/// </summary>
internal sealed class StandIn : IAsyncDisposable
{
    private const string Root = "/services/data/v65.0/";

    private static readonly (string Name, string Type, bool IsWritable)[] Fields =
    [
        ("Id", "id", false),
        ("LastName", "string", true),
        ("Score__c", "double", true),
        ("Born__c", "date", true),
        ("Called__c", "datetime", true),
        ("OwnerId", "reference", true),
        ("Key__c", "string", true),
        ("Name", "string", false),
        ("City", "string", true),
        ("OtherAddress", "address", false),
        ("OtherCity", "string", true),
        ("Site__c", "location", false),
        ("Site__Latitude__s", "double", true),
        ("Address", "address", false),
        ("IsDeleted", "boolean", false),
        ("CreatedDate", "datetime", false),
        ("SystemModstamp", "datetime", false),
    ];

    private readonly Lock _lock = new();
    private readonly List<(string Channel, string Data)> _events = [];
    private readonly ConcurrentDictionary<string, (string Channel, int Next)> _clients = [];
    private TestService _service = null!;
    private int _sessions;
    private int _ids;

    public Dictionary<string, Dictionary<string, object?>> Leads { get; } = [];

    public int PageSize { get; set; } = 2000;

    /// <summary>The replay ID of the oldest retained event.</summary>
    public int FirstEvent { get; set; } = 1;

    /// <summary>Errors to return for the next authenticated requests, one per request.</summary>
    public ConcurrentQueue<(int Status, string Code)> Errors { get; } = [];

    public IReadOnlyList<TestRequest> Requests => [.. _service.Requests];

    public IReadOnlyList<Dictionary<string, string>> Logins =>
        [
            .. Requests.Where(request => request.Path == "/services/oauth2/token")
                .Select(request => ParseForm(request.Body)),
        ];

    public static RSA Key { get; } = RSA.Create(2048);

    public string Address => _service.Address.GetLeftPart(UriPartial.Authority);

    public static async Task<StandIn> StartAsync()
    {
        var standIn = new StandIn();
        standIn._service = await TestService.StartAsync(standIn.Respond);
        return standIn;
    }

    public Dictionary<string, string?> Settings(params (string Name, string Value)[] settings)
    {
        var all = new Dictionary<string, string?>
        {
            ["salesforce.instance"] = Address,
            ["salesforce.consumer.key"] = "app",
            ["salesforce.consumer.secret"] = "app-secret",
            ["salesforce.username"] = "alice",
            ["salesforce.password"] = "pass",
            ["salesforce.password.token"] = "token",
            ["kafka.topic"] = "sf-${_ObjectType}",
            ["salesforce.object"] = "Lead",
            ["poll.interval.ms"] = "0",
            ["salesforce.delay.ms"] = "0",
        };
        foreach (var (name, value) in settings)
        {
            all[name] = value;
        }

        return all;
    }

    /// <summary>Ends all sessions, as an administrator can.</summary>
    public void EndSessions() => _sessions++;

    /// <summary>Drops all streaming clients, as Salesforce does after an idle timeout.</summary>
    public void ForgetClients() => _clients.Clear();

    /// <summary>Creates or updates a lead and returns its ID.</summary>
    /// <param name="second">The modification time, in seconds since 2026-01-01.</param>
    public string Save(int second, string name, string? id = null, bool isDeleted = false)
    {
        lock (_lock)
        {
            id ??= $"00Q{++_ids:D12}AAA";
            var time = new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero).AddSeconds(second);
            var lead = Leads.GetValueOrDefault(id) ?? new() { ["Id"] = id, ["CreatedDate"] = time };
            lead["LastName"] = name;
            lead["IsDeleted"] = isDeleted;
            lead["SystemModstamp"] = time;
            Leads[id] = lead;
            return id;
        }
    }

    public void Publish(string channel, string payload)
    {
        lock (_lock)
        {
            _events.Add(
                (channel,
                    $$$"""{"schema": "x", "payload": {{{payload}}}, "event": {"replayId": {{{_events.Count + 1}}}}}"""));
        }
    }

    public void Notify(string pushTopic, string type, string fields)
    {
        lock (_lock)
        {
            _events.Add(
                ($"/topic/{pushTopic}",
                    $$$"""{"event": {"createdDate": "2026-01-01T00:00:00.000Z", "replayId": {{{_events.Count + 1}}}, "type": "{{{type}}}"}, "sobject": {{{fields}}}}"""));
        }
    }

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    private static TestResponse Json(object? value, int status = 200) => new(JsonSerializer.Serialize(value), status);

    private static TestResponse Error(int status, string code, string message) =>
        Json(new[] { new { message, errorCode = code } }, status);

    private static Dictionary<string, string> ParseForm(string body) =>
        body.Split('&')
            .Select(pair => pair.Split('='))
            .ToDictionary(pair => pair[0], pair => Uri.UnescapeDataString(pair[1].Replace('+', ' ')));

    private static object? FormatValue(object? value) =>
        value is DateTimeOffset time
            ? time.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'+0000'", CultureInfo.InvariantCulture)
            : value;

    private TestResponse Respond(TestRequest request)
    {
        if (request.Path == "/services/oauth2/token")
        {
            return LogIn(ParseForm(request.Body));
        }

        if (request.Headers.GetValueOrDefault("Authorization") != $"Bearer session-{_sessions}")
        {
            return Error(401, "INVALID_SESSION_ID", "Session expired or invalid");
        }

        if (Errors.TryDequeue(out var error))
        {
            return Error(error.Status, error.Code, "As the test wants it");
        }

        lock (_lock)
        {
            return (request.Method, request.Path) switch
            {
                _ when request.Path.StartsWith("/cometd/65.0", StringComparison.Ordinal) =>
                    HandleStreamingMessage(JsonDocument.Parse(request.Body).RootElement[0]),
                ("GET", "/services/data/") => Json(new[] { new { version = "9.0" }, new { version = "65.0" } }),
                ("GET", $"{Root}sobjects/Lead/describe") => Json(
                    new
                    {
                        name = "Lead",
                        fields = Fields.Select(
                            field => new
                            {
                                name = field.Name,
                                type = field.Type,
                                createable = field.IsWritable,
                                updateable = field.IsWritable,
                            })
                    }),
                ("GET", _) when request.Query("q") is { } query =>
                    QueryPage(
                        Soql.Parse(query), request.Path.Contains("/queryAll/", StringComparison.Ordinal), 0, query),
                ("GET", _) when request.Path.StartsWith($"{Root}query/", StringComparison.Ordinal) =>
                    NextPage(request.Path[$"{Root}query/".Length..]),
                ("POST" or "PATCH", _)
                    when request.Path.StartsWith($"{Root}composite/sobjects", StringComparison.Ordinal) =>
                        SaveAll(request),
                ("DELETE", _) => Json(
                    request.Query("ids")!.Split(',')
                        .Select(
                            id => Leads.Remove(id)
                                ? Success(id)
                                : Failure("INVALID_CROSS_REFERENCE_KEY", "invalid cross reference id"))),
                _ => Error(404, "NOT_FOUND", "The requested resource does not exist"),
            };
        }
    }

    private TestResponse LogIn(Dictionary<string, string> form)
    {
        var isKnown = form["grant_type"] switch
        {
            "password" =>
                (form["username"], form["password"], form["client_secret"]) == ("alice", "passtoken", "app-secret"),
            "client_credentials" => form["client_secret"] == "app-secret",
            _ => IsValidJwt(form["assertion"].Split('.')),
        };
        return isKnown
            ? Json(new { access_token = $"session-{_sessions}", instance_url = Address, token_type = "Bearer" })
            : Json(new { error = "invalid_grant", error_description = "authentication failure" }, 400);
    }

    private bool IsValidJwt(string[] parts)
    {
        using var claims = JsonDocument.Parse(System.Buffers.Text.Base64Url.DecodeFromChars(parts[1]));
        var isSigned = Key.VerifyData(
            Encoding.ASCII.GetBytes($"{parts[0]}.{parts[1]}"),
            System.Buffers.Text.Base64Url.DecodeFromChars(parts[2]),
            HashAlgorithmName.SHA256,
            RSASignaturePadding.Pkcs1);
        if (!isSigned)
        {
            return false;
        }

        var root = claims.RootElement;
        var issuer = root.GetProperty("iss").GetString();
        var subject = root.GetProperty("sub").GetString();
        var audience = root.GetProperty("aud").GetString();
        return (issuer, subject, audience) == ("app", "alice", Address)
            && DateTimeOffset.FromUnixTimeSeconds(root.GetProperty("exp").GetInt64()) > DateTimeOffset.UtcNow;
    }

    private TestResponse NextPage(string locator)
    {
        // The locator is "first index|with deleted|query" in hexadecimal.
        var parts = Encoding.UTF8.GetString(Convert.FromHexString(locator)).Split('|', 3);
        return QueryPage(
            Soql.Parse(parts[2]), parts[1] == "True", int.Parse(parts[0], CultureInfo.InvariantCulture), parts[2]);
    }

    private TestResponse QueryPage(Soql query, bool withDeleted, int first, string text)
    {
        var found = Leads.Values.Where(
            lead => (withDeleted || !Equals(lead.GetValueOrDefault("IsDeleted"), true))
                && query.Matches(lead)).ToList();
        found.Sort(
            (left, right) => query.Order.Select(field => Soql.Compare(left[field], right[field]))
                .FirstOrDefault(result => result != 0));
        var page = found.Skip(first).Take(PageSize)
            .Select(
                lead => query.Fields.ToDictionary(field => field, field => FormatValue(lead.GetValueOrDefault(field))));
        var response =
            new Dictionary<string, object?>
            {
                ["totalSize"] = found.Count,
                ["done"] = first + PageSize >= found.Count,
                ["records"] = page,
            };
        if (first + PageSize < found.Count)
        {
            response["nextRecordsUrl"] = $"{Root}query/{Convert.ToHexString(Encoding.UTF8.GetBytes($"{first + PageSize}|{withDeleted}|{text}"))}";
        }

        return Json(response);
    }

    private TestResponse SaveAll(TestRequest request)
    {
        var records = JsonDocument.Parse(request.Body).RootElement.GetProperty("records").EnumerateArray().ToList();
        Assert.InRange(records.Count, 1, 200);
        Assert.All(
            records, record => Assert.Equal("Lead", record.GetProperty("attributes").GetProperty("type").GetString()));
        var externalId = request.Path.Split('/') is [.., "Lead", var name] ? name : null;
        return Json(records.Select(record => SaveOne(record, request.Method == "POST", externalId)));
    }

    private object SaveOne(JsonElement record, bool isNew, string? externalId)
    {
        var fields = record.EnumerateObject()
            .Where(member => member.Name is not ("attributes" or "id"))
            .ToDictionary(member => member.Name, member => member.Value.ValueKind switch
            {
                JsonValueKind.Null => null,
                JsonValueKind.Number => member.Value.GetDouble(),
                _ => (object?)member.Value.GetString(),
            });
        Assert.All(fields.Keys, name => Assert.Contains(Fields, field => field.Name == name && field.IsWritable));
        string? id = null;
        if (externalId is not null)
        {
            var match = Leads.Values.FirstOrDefault(
                lead => Equals(lead.GetValueOrDefault(externalId), fields[externalId]));
            id = match?["Id"] as string;
        }
        else if (!isNew)
        {
            id = record.GetProperty("id").GetString();
        }

        if (!isNew && externalId is null && !Leads.ContainsKey(id!))
        {
            return Failure("INVALID_CROSS_REFERENCE_KEY", "invalid cross reference id");
        }

        if (id is null && string.IsNullOrEmpty(fields.GetValueOrDefault("LastName") as string))
        {
            return Failure("REQUIRED_FIELD_MISSING", "Required fields are missing: [LastName]", "LastName");
        }

        id ??= Save(0, "");
        foreach (var (field, value) in fields)
        {
            Leads[id][field] = value;
        }

        return Success(id);
    }

    private static object Success(string id) => new { id, success = true, errors = Array.Empty<object>() };

    private static object Failure(string code, string message, params string[] fields) =>
        new { success = false, errors = new[] { new { statusCode = code, message, fields } } };

    private TestResponse HandleStreamingMessage(JsonElement message)
    {
        var channel = message.GetProperty("channel").GetString()!;
        if (channel == "/meta/handshake")
        {
            var newClient = $"client-{Guid.NewGuid():N}";
            _clients[newClient] = ("", 0);
            return Json(
                new[]
                {
                    new
                    {
                        channel,
                        clientId = newClient,
                        successful = true,
                        version = "1.0",
                        ext = new { replay = true },
                    },
                });
        }

        var client = message.GetProperty("clientId").GetString()!;
        if (!_clients.TryGetValue(client, out var state))
        {
            return Json(
                new[]
                {
                    new
                    {
                        channel,
                        successful = false,
                        error = "403::Unknown client",
                        advice = new { reconnect = "handshake", interval = 0 },
                    },
                });
        }

        if (channel == "/meta/subscribe")
        {
            var subscription = message.GetProperty("subscription").GetString()!;
            var replay = message.GetProperty("ext").GetProperty("replay").GetProperty(subscription).GetInt32();
            if (subscription.Contains("Unknown", StringComparison.Ordinal) || (replay >= 0 && replay < FirstEvent - 1))
            {
                var error = replay >= 0
                    ? $"400::The replayId {{{replay}}} you provided was invalid.  Please provide a valid ID, -2 to replay all events, or -1 to replay only new events."
                    : "404::The channel specified is not valid";
                return Json(new[] { new { channel, clientId = client, subscription, successful = false, error } });
            }

            // Replay ID -1 requests only new events, and -2 requests all retained events.
            _clients[client] = (subscription, replay switch { -1 => _events.Count, -2 => FirstEvent - 1, _ => replay });
            return Json(new[] { new { channel, clientId = client, subscription, successful = true } });
        }

        // Tests publish before they read, so no request has to wait for an event.
        var events = _events.Skip(state.Next).Where(entry => entry.Channel == state.Channel).ToList();
        _clients[client] = (state.Channel, _events.Count);
        var parts = events.Select(entry => $$"""{"channel": "{{entry.Channel}}", "data": {{entry.Data}} }""")
            .Append($$"""{"channel": "/meta/connect", "clientId": "{{client}}", "successful": true}""");
        return new TestResponse($"[{string.Join(',', parts)}]");
    }
}
