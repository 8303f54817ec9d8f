using Microsoft.Extensions.Logging;
using Milena.Http;

namespace Milena.SchemaRegistry.Mirroring;

/// <summary>
/// Fetches missing schemas from the source registries of mirrors, because a mirrored record may arrive before its
/// schema is copied.
/// </summary>
internal static partial class MirroredReads
{
    /// <summary>Less than the 30 s that most clients wait.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    /// <summary>
    /// Catches up with the topic and, if the schema is still missing, fetches it from the source registries. Every
    /// source must be tried, because clients treat "not found" as final.
    /// </summary>
    /// <exception cref="RejectedException">The schema is not here, and a source does not respond.</exception>
    public static Task<RegistryState> ReadStateWithSchemaAsync(
        this RegistryLog log, ContextId id, CancellationToken cancellation)
    {
        var path = $"schemas/ids/{id.Id}";
        if (id.Context != SubjectName.DefaultContext)
        {
            path += "?subject=" + Uri.EscapeDataString($":{id.Context}:");
        }

        return log.ReadStateWithSchemaAsync(state => state.ById.ContainsKey(id), path, cancellation);
    }

    /// <inheritdoc cref="ReadStateWithSchemaAsync(RegistryLog, ContextId, CancellationToken)"/>
    public static Task<RegistryState> ReadStateWithGuidAsync(
        this RegistryLog log, Guid guid, CancellationToken cancellation) =>
        log.ReadStateWithSchemaAsync(state => state.FindId(guid) is not null, $"schemas/guids/{guid}", cancellation);

    /// <summary>
    /// Registers a schema. If the schema is new here, first synchronizes with the source registries, so that a schema
    /// that exists at a source keeps the source's id and version.
    /// </summary>
    /// <remarks>
    /// The registration proceeds if a source does not respond, because the new id cannot collide with the source's ids.
    /// </remarks>
    public static async Task<SchemaVersion> RegisterAsync(
        this RegistryLog log, Func<RegistryState, WriteDecision<SchemaVersion>> decide, CancellationToken cancellation)
    {
        if (log.Options.Mirrors() is { Count: > 0 } mirrors && IsNewSchema(await log.ReadAsync(cancellation)))
        {
            var failure = await FetchFromSourcesAsync(
                mirrors, (mirror, timeout) => mirror.FetchAsync(path: null, timeout), cancellation);
            if (failure is not null)
            {
                RegistersAlone(log.Logger, failure);
            }
        }

        return await log.WriteAsync(decide, cancellation);

        bool IsNewSchema(RegistryState state)
        {
            try
            {
                return decide(state).Records.Count > 0;
            }
            catch (RejectedException e) when (e.Status is not (401 or 403))
            {
                // Synchronizing may fix the rejection: the source may have a missing reference or a compatible version.
                return true;
            }
        }
    }

    private static async Task<RegistryState> ReadStateWithSchemaAsync(
        this RegistryLog log, Func<RegistryState, bool> hasSchema, string path, CancellationToken cancellation)
    {
        var state = await log.ReadAsync(cancellation, neverFromMemory: true);
        if (hasSchema(state) || log.Options.Mirrors() is not { Count: > 0 } mirrors)
        {
            return state;
        }

        var failure = await FetchFromSourcesAsync(
            mirrors, (mirror, timeout) => mirror.FetchAsync(path, timeout), cancellation);
        state = log.State;
        if (!hasSchema(state) && failure is not null)
        {
            throw RegistryErrors.SourceUnavailable(failure);
        }

        return state;
    }

    /// <returns>Why a source could not be asked; null if all have responded.</returns>
    public static async Task<string?> FetchFromSourcesAsync(
        IReadOnlyList<RegistryMirror> mirrors,
        Func<RegistryMirror, CancellationToken, Task> fetch,
        CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(Timeout);
        try
        {
            await Task.WhenAll(mirrors.Select(mirror => fetch(mirror, timeout.Token)));
            return null;
        }
        catch (Exception e)
            when (e is HttpRequestException or OperationCanceledException or ObjectDisposedException
                or System.Text.Json.JsonException
                && !cancellation.IsCancellationRequested)
        {
            return e is OperationCanceledException
                ? $"It has not been read within {Timeout.TotalSeconds} s."
                : e.Message;
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "A schema is registered without a look at the registry of a mirror's source: {Reason}")]
    private static partial void RegistersAlone(ILogger log, string reason);
}
