using Microsoft.EntityFrameworkCore;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>One relay's claim to be the only sender of an outbox.</summary>
/// <remarks>
/// The row holds no time. A relay takes over when it has seen the same turn for a whole lease on its own monotonic
/// clock, so the clocks of the instances need not agree.
/// </remarks>
internal sealed class RelayLease(TimeSpan duration, TimeProvider time)
{
    public const int Row = 1;

    private const long NoTurn = -1;

    private readonly Guid _self = Guid.NewGuid();
    private (long Turn, long Since)? _observedTurn;
    private bool _isHeld;

    /// <summary>Takes or renews the lease. It lasts from the beginning of this call.</summary>
    /// <returns>False if another relay holds it.</returns>
    public async Task<bool> TryHoldAsync(DbContext database, CancellationToken cancellation)
    {
        var leases = database.Table<OutboxLease>();
        var expired = NoTurn;
        if (_observedTurn is { } seen && time.GetElapsedTime(seen.Since) >= duration)
        {
            expired = seen.Turn;
        }

        // Assume success until the response is there: an update whose response is lost must be released, too.
        _isHeld = true;
        var updatedRows = await leases.Where(
            lease => lease.Owner == null || lease.Owner == _self || lease.Turn == expired)
            .ExecuteUpdateAsync(
                set => set.SetProperty(lease => lease.Owner, _self)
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

        // Tests and scripts empty tables, the seeded row included. Of two relays that add it at once, one fails and
        // tries again.
        leases.Add(new OutboxLease { Id = Row, Owner = _self, Turn = Random.Shared.NextInt64(long.MaxValue / 2) });
        await database.SaveChangesAsync(cancellation).ConfigureAwait(false);
        _isHeld = true;
        return true;
    }

    /// <summary>Lets other relays send at once. Does nothing if this relay does not hold the lease.</summary>
    public async Task ReleaseAsync(DbContext database)
    {
        if (_isHeld)
        {
            await database.Table<OutboxLease>().Where(lease => lease.Owner == _self)
                .ExecuteUpdateAsync(set => set.SetProperty(lease => lease.Owner, (Guid?)null)).ConfigureAwait(false);
            _isHeld = false;
        }
    }
}
