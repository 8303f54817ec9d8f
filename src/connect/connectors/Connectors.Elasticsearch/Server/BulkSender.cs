using System.Net;
using System.Text.Json;

namespace Milena.Connectors.Elasticsearch;

/// <summary>A record whose document the server refuses.</summary>
internal sealed record RejectedRecord(SinkRecord Record, string Reason);

/// <summary>Sends many operations in one bulk request, and retries those that failed temporarily.</summary>
internal sealed class BulkSender(SearchServer server, VersionConflicts conflicts)
{
    /// <summary>The filter cuts responses down to a few bytes per operation.</summary>
    private const string Path = "_bulk?filter_path=errors,items.*.status,items.*.error";

    /// <returns>The documents that were refused for good. All other operations are done.</returns>
    /// <exception cref="ConnectException">The server fails the operations, even after all retries.</exception>
    public async Task<IReadOnlyList<RejectedRecord>> SendAsync(
        IReadOnlyList<Operation> operations, CancellationToken cancellation)
    {
        var errors = new List<RejectedRecord>();
        var retries = server.CreateRetryBudget();
        conflicts.BeginRequest(operations);
        try
        {
            await BatchSplitter.WriteAsync(
                operations,
                part => SendAsync(part, errors, retries, cancellation),
                (operation, error) =>
                {
                    errors.Add(new RejectedRecord(operation.Record, error.Message));
                    return ValueTask.CompletedTask;
                });
        }
        finally
        {
            conflicts.EndRequest(operations);
        }

        return errors;
    }

    private async Task SendAsync(IReadOnlyList<Operation> operations, List<RejectedRecord> errors, RetryBudget retries,
        CancellationToken cancellation)
    {
        for (var isFirst = true; operations.Count > 0; isFirst = false)
        {
            var response =
                await server.SendAsync(HttpMethod.Post, Path, BuildRequestBody(operations), retries, cancellation);

            // Only the first attempt may be split, because after it some of the operations are already written.
            if (response.Status == HttpStatusCode.RequestEntityTooLarge && isFirst)
            {
                throw new BatchRejectedException($"The document is too large: {response.Reason}");
            }

            if (!response.IsSuccess)
            {
                throw new ConnectException($"{server.Name} refuses a request: {response.Reason}");
            }

            (operations, var reason) = ClassifyResults(operations, response.Body, errors);
            if (operations.Count > 0)
            {
                await retries.PauseAsync(
                    $"{server.Name} cannot write {operations.Count} documents: {reason.TrimEnd('.')}.",
                    cause: null,
                    response.RetryAfter,
                    cancellation);
            }
        }
    }

    private static byte[] BuildRequestBody(IReadOnlyList<Operation> operations)
    {
        var body = new byte[operations.Sum(operation => operation.Lines.Length)];
        var position = 0;
        foreach (var operation in operations)
        {
            operation.Lines.CopyTo(body, position);
            position += operation.Lines.Length;
        }

        return body;
    }

    /// <returns>The operations to repeat, and why.</returns>
    private (IReadOnlyList<Operation> Again, string Reason) ClassifyResults(
        IReadOnlyList<Operation> operations, byte[] body, List<RejectedRecord> errors)
    {
        using var response = ParseResponse(body);
        if (!response.RootElement.GetProperty("errors").GetBoolean())
        {
            return ([], "");
        }

        var items = response.RootElement.GetProperty("items");
        if (items.GetArrayLength() != operations.Count)
        {
            throw new ConnectException(
                $"{server.Name} responds to {operations.Count} operations with {items.GetArrayLength()} results.");
        }

        var operationsToRetry = new List<Operation>();
        var retriedDocuments = new HashSet<(string, string?)>();
        var reason = "";
        foreach (var (operation, item) in operations.Zip(items.EnumerateArray()))
        {
            var result = item.EnumerateObject().First().Value;
            var error = result.TryGetProperty("error", out var found) ? ItemError.Read(found) : null;
            if (operation.Id is not null && retriedDocuments.Contains((operation.Target, operation.Id)))
            {
                // An earlier operation on this document is retried, so repeat this one after it to keep their order.
                operationsToRetry.Add(operation);
            }
            else if (error?.FindVersionOfUnknownFork(operation.Record) is { } version)
            {
                throw new ConnectException(
                    $"The document '{operation.Id}' in '{operation.Target}' has the version {version}, and would "
                    + "ignore all records. That version is from after a forced cutover, a restore or a recreation of "
                    + $"the topic {operation.Record.Origin.Topic}, which this connector does not know. Use the name of "
                    + "the connector that wrote it, copy the topic's setting milena.forks from the cluster where that "
                    + "ran, or write to a new index.");
            }
            else if (error is null || (error.IsConflict && operation.IsOnce))
            {
                if (error?.FindStoredVersion(operation.Record) is { } storedVersion)
                {
                    conflicts.AddConflict(operation, storedVersion);
                }
            }
            else if (error.IsConflict || HttpRetry.IsTemporary(result.GetProperty("status").GetInt32()))
            {
                operationsToRetry.Add(operation);
                retriedDocuments.Add((operation.Target, operation.Id));
                reason = error.ToString();
            }
            else if (error.IsMalformed)
            {
                errors.Add(new RejectedRecord(operation.Record, error.ToString()));
            }
            else
            {
                throw new ConnectException($"{server.Name} cannot write to '{operation.Target}': {error}");
            }
        }

        return (operationsToRetry, reason);
    }

    private JsonDocument ParseResponse(byte[] body)
    {
        try
        {
            var response = JsonDocument.Parse(body);
            if (response.RootElement.ValueKind == JsonValueKind.Object
                && response.RootElement.TryGetProperty("errors", out _))
            {
                return response;
            }

            response.Dispose();
        }
        catch (JsonException)
        {
            // Not JSON, so not a bulk response either.
        }

        throw new ConnectException(
            $"{server.Name} does not respond as Elasticsearch and OpenSearch do. Is {SinkKeys.Urls} right?");
    }
}
