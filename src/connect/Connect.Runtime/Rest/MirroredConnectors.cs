using Microsoft.AspNetCore.Http;
using Milena.Http;

namespace Milena.Connect.Runtime.Rest;

/// <summary>
/// Enforces the ownership of connectors that a mirror copies from another cluster. A copy must not run while its
/// original does, and the mirror must not change a connector that belongs to this cluster.
/// </summary>
/// <remarks>
/// The mirror marks a copy with the <see cref="Token"/> setting. Once the original has stopped, the mirror releases the
/// copy by setting a value that begins with <c>ready:</c>. A failback makes a stopped connector a copy again, with a
/// value that begins with <c>returned:</c>.
/// </remarks>
internal static class MirroredConnectors
{
    public const string Token = "milena.mirror.token";

    /// <summary>Removes the mirror's token from a copy, before the copy starts or a user changes its offsets.</summary>
    /// <exception cref="RejectedException">The mirror has not released the copy.</exception>
    public static async Task TakeOwnershipAsync(HttpContext context, Worker worker, ConnectorConfig connector)
    {
        if (connector.Settings.GetValueOrDefault(Token) is not { } token)
        {
            return;
        }

        if (!token.StartsWith("ready:", StringComparison.Ordinal))
        {
            throw new RejectedException(
                StatusCodes.Status409Conflict,
                $"{connector.Name} is a mirror's copy of a connector that is not handed over yet. 'milena mirror status' says what is missing. "
                    + $"If the source is gone, take it as it is: milena connect apply {connector.Name} --unset {Token}");
        }

        var owner = ConnectorOwner.Format(context.Caller()) ?? connector.Owner;
        await worker.Store.WriteConfigsAsync(
            [ConfigReplay.CreateConnectorRecord(connector.Name, connector.Settings.Remove(Token), owner)],
            context.RequestAborted);
    }

    /// <summary>
    /// Checks who owns a connector before its offsets change. A mirror's request has <c>mirror=true</c>.
    /// </summary>
    /// <exception cref="RejectedException">
    /// A mirror tries to change a connector that this cluster owns, or a user tries to change an unreleased copy.
    /// </exception>
    public static Task PrepareOffsetChangeAsync(HttpContext context, Worker worker, ConnectorConfig connector)
    {
        if (!ConnectRequests.ReadQueryFlag(context, "mirror"))
        {
            return TakeOwnershipAsync(context, worker, connector);
        }

        if (!connector.Settings.ContainsKey(Token))
        {
            throw CreateNotMirroredError(connector);
        }

        return Task.CompletedTask;
    }

    /// <summary>Checks who owns a connector before its settings change.</summary>
    /// <returns>
    /// Whether only the mirror's token changes. Validation, which may call a server, can then be skipped.
    /// </returns>
    /// <exception cref="RejectedException">
    /// The change would give one of this cluster's connectors to a mirror.
    /// </exception>
    public static bool ChangesOnlyToken(ConnectorConfig? old, IReadOnlyDictionary<string, string?> settings)
    {
        if (old is null)
        {
            return false;
        }

        if (old.Settings.TryGetValue(Token, out var oldToken))
        {
            var isTokenChanged = oldToken != settings.GetValueOrDefault(Token);
            var otherSettings = settings.Where(setting => setting.Key != Token);
            return isTokenChanged && old.Settings.Remove(Token).ToHashSet().SetEquals(otherSettings);
        }

        if (!settings.TryGetValue(Token, out var token))
        {
            return false;
        }

        var isReturned = token?.StartsWith("returned:", StringComparison.Ordinal) == true;
        if (!isReturned || old.Target != TargetState.Stopped)
        {
            throw CreateNotMirroredError(old);
        }

        return old.Settings.ToHashSet().SetEquals(settings.Where(setting => setting.Key != Token));
    }

    private static RejectedException CreateNotMirroredError(ConnectorConfig connector) =>
        new(StatusCodes.Status409Conflict, $"{connector.Name} is this cluster's own connector. No mirror changes it, and it takes no {Token}.");
}
