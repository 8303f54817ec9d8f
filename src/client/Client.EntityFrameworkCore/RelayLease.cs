using Microsoft.EntityFrameworkCore;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>One relay's claim to be the only sender of an outbox.</summary>
/// <remarks>
/// The lease row has no expiry time, only a counter (Turn) that increases with each acquisition or renewal. A relay
/// takes over when the counter has not changed for the lease duration, measured on its own monotonic clock. The clocks
/// of the instances therefore need not agree.
/// </remarks>
internal sealed class RelayLease(TimeSpan duration, TimeProvider time)
{
    public const int RowId = 1;

    private const long NoTurn = -1;

    private readonly Guid _ownerId = Guid.NewGuid();
    private (long Turn, long Since)? _observedTurn;
    private bool _isHeld;

    /// <summary>Takes or renews the lease. It lasts from the beginning of this call.</summary>
    /// <returns>False if another relay holds it.</returns>
    public async Task<bool> TryHoldAsync(DbContext database, CancellationToken cancellation)
    {
        var leases = database.Table<OutboxLease>();
        var expiredTurn = NoTurn;
        if (_observedTurn is { } seen && time.GetElapsedTime(seen.Since) >= duration)
        {
            expiredTurn = seen.Turn;
        }

        // Set the flag before the update. If the update succeeds but its response is lost, the lease must still be
        // released.
        _isHeld = true;
        var updatedRows = await leases.Where(
            lease => lease.Owner == null || lease.Owner == _ownerId || lease.Turn == expiredTurn)
            .ExecuteUpdateAsync(
                set => set.SetProperty(lease => lease.Owner, _ownerId)
                    .SetProperty(lease => lease.Turn, lease => lease.Turn + 1),
                cancellation)
            .ConfigureAwait(false);
        _isHeld = updatedRows > 0;
        if (_isHeld)
        {
            return true;
        }

        if (await leases.Select(lease => (long?)lease.Turn).SingleOrDefaultAsync(cancellation).ConfigureAwait(false)
            is { } turn)
        {
            if (_observedTurn?.Turn != turn)
            {
                _observedTurn = (turn, time.GetTimestamp());
            }

            return false;
        }

        // The seeded lease row is missing, for example because a test or script emptied the table. Recreate it. If two
        // relays do so at once, one of them fails and retries.
        leases.Add(new OutboxLease { Id = RowId, Owner = _ownerId, Turn = Random.Shared.NextInt64(long.MaxValue / 2) });
        await database.SaveChangesAsync(cancellation).ConfigureAwait(false);
        _isHeld = true;
        return true;
    }

    /// <summary>Lets other relays send at once. Does nothing if this relay does not hold the lease.</summary>
    public async Task ReleaseAsync(DbContext database)
    {
        if (_isHeld)
        {
            await database.Table<OutboxLease>().Where(lease => lease.Owner == _ownerId)
                .ExecuteUpdateAsync(set => set.SetProperty(lease => lease.Owner, (Guid?)null)).ConfigureAwait(false);
            _isHeld = false;
        }
    }
}
