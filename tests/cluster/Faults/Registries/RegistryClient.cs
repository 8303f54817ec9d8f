using System.Globalization;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Milena.Faults.Load;
using Milena.Faults.Nodes;

namespace Milena.Faults.Registries;

/// <summary>
/// Registers schemas, one after another, at registries chosen by chance, and deletes some. What gets no response is
/// sent to another registry, as clients do.
/// </summary>
internal sealed class RegistryClient : IDisposable
{
    private const int Subjects = 3;

    /// <summary>Of so many schemas one is registered beside the others and deleted for good.</summary>
    private const int DeletedOneIn = 10;

    private static readonly TimeSpan BetweenSchemas = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan BetweenTries = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(60);

    private readonly RealCluster _cluster;
    private readonly HttpClient _http;
    private readonly string _ownSubject;
    private readonly Random _random;
    private readonly Func<int> _next;
    private readonly Action<string, string, int> _acknowledge;
    private readonly Action<string> _delete;
    private readonly Action<string> _rejected;
    private readonly LoadThread _thread;

    /// <param name="next">
    /// Numbers schemas. Several clients get each number, so that they register the same schema at the same time.
    /// </param>
    /// <param name="acknowledge">Takes subject, schema and id.</param>
    /// <param name="delete">Takes a subject that is about to be deleted.</param>
    /// <param name="rejected">Takes what a registry said against a valid request.</param>
    public RegistryClient(
        RealCluster cluster,
        HttpClient http,
        int number,
        int seed,
        Func<int> next,
        Action<string, string, int> acknowledge,
        Action<string> delete,
        Action<string> rejected)
    {
        _cluster = cluster;
        _http = http;
        _random = new Random(seed);
        _next = next;
        _acknowledge = acknowledge;
        _delete = delete;
        _rejected = rejected;
        _ownSubject = string.Create(CultureInfo.InvariantCulture, $"{RegistryLoad.DeletedPrefix}{number}");
        _thread = new LoadThread("registry client", Run);
        _thread.Start();
    }

    /// <exception cref="TimeoutException">It does not end.</exception>
    public void Stop()
    {
        if (!_thread.Stop(StopTimeout))
        {
            throw new TimeoutException($"A client of the schema registries has not ended within {StopTimeout}.");
        }

        _thread.ThrowIfFailed();
    }

    public void Dispose()
    {
        _thread.Stop(StopTimeout);
        _thread.Dispose();
    }

    private void Run()
    {
        for (var own = 0; !_thread.IsStopping; _thread.Pause(BetweenSchemas))
        {
            var number = _next();
            TryRegisterSchema($"load-{number % Subjects}", $"Schema{number}");
            if (_random.Next(DeletedOneIn) != 0)
            {
                continue;
            }

            var schemaName = $"{_ownSubject.Replace('-', '_')}_{own}";
            own++;
            if (TryRegisterSchema(_ownSubject, schemaName))
            {
                _delete(_ownSubject);
                // An earlier try may have deleted it and lost its response.
                if (TrySend(HttpMethod.Delete, $"/subjects/{_ownSubject}", null, HttpStatusCode.NotFound))
                {
                    TrySend(
                        HttpMethod.Delete, $"/subjects/{_ownSubject}?permanent=true", null, HttpStatusCode.NotFound);
                }
            }
        }
    }

    private bool TryRegisterSchema(string subject, string name)
    {
        var schema = $$"""{"type":"record","name":"{{name}}","fields":[]}""";
        return TrySend(
            HttpMethod.Post,
            $"/subjects/{subject}/versions",
            new JsonObject { ["schema"] = schema },
            null,
            response => _acknowledge(subject, schema, (int)response["id"]!));
    }

    /// <returns>False where the client stops before any registry has responded.</returns>
    private bool TrySend(
        HttpMethod method, string path, JsonObject? body, HttpStatusCode? alsoFine, Action<JsonNode>? take = null)
    {
        for (; !_thread.IsStopping; _thread.Pause(BetweenTries))
        {
            using var request = new HttpRequestMessage(
                method, _cluster.RegistryOf(_cluster.Ids[_random.Next(_cluster.Ids.Count)]) + path);
            request.Content = body is null ? null : JsonContent.Create(body);
            try
            {
                using var response = _http.Send(request);
                using var reader = new StreamReader(response.Content.ReadAsStream());
                var text = reader.ReadToEnd();
                if (response.StatusCode >= HttpStatusCode.InternalServerError)
                {
                    continue;
                }

                if (response.StatusCode == HttpStatusCode.OK)
                {
                    take?.Invoke(JsonNode.Parse(text)!);
                }
                else if (response.StatusCode != alsoFine)
                {
                    _rejected($"{method} {path} was answered with {text}");
                }

                return true;
            }
            catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
            {
                // The node is gone, or its response is. Another one is asked.
            }
        }

        return false;
    }
}
