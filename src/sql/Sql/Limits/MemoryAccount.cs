using System.Runtime.CompilerServices;
using Milena.Platform;

namespace Milena.Sql.Limits;

/// <summary>
/// Tracks the memory used by one owner, such as a statement. The account reserves ahead from the shared budget in
/// fixed-size steps, so most updates need no lock. Thread-safe.
/// </summary>
/// <param name="owner">How error messages name the owner, such as "The statement".</param>
/// <param name="related">
/// Another account of the same request or session. An out-of-memory error reports the total of all related accounts,
/// because a retry would need all of that memory again.
/// </param>
internal sealed class MemoryAccount(ServiceMemory memory, string owner, MemoryAccount? related = null) : IDisposable
{
    private const int MaxStepBytes = 16 << 10;

    private readonly Lock _gate = new();
    private readonly MemoryReservation _reservation = memory.Open(owner);
    private readonly long _stepBytes = Math.Min(MaxStepBytes, memory.MaxBytes >> 14);
    private readonly StrongBox<long> _relatedBytes = related?._relatedBytes ?? new();
    private MemoryReservation? _dedicated;
    private long _bytes;
    private long _reservedBytes;
    private bool _isDisposed;

    /// <summary>
    /// Whether the owner outlives requests. Such an owner cannot use the last quarter of the budget, which is left for
    /// requests.
    /// </summary>
    public bool IsLongLived { get; init; }

    /// <summary>Memory that the owner uses up before it draws from the shared budget; null for none.</summary>
    public ServiceMemory? Dedicated { get; init; }

    public long Bytes => Volatile.Read(ref _bytes);

    private long MaxBytes => IsLongLived ? memory.MaxBytes / 4 * 3 : memory.MaxBytes;

    /// <summary>Reserves bytes, or releases them if the number is negative. Does nothing after disposal.</summary>
    /// <exception cref="SqlException">The memory budget is exhausted. The account is left unchanged.</exception>
    public void Add(long bytes)
    {
        var total = Math.Max(0, Interlocked.Add(ref _bytes, bytes));
        var spare = Volatile.Read(ref _reservedBytes) - total;
        if (bytes > 0 && spare < 0)
        {
            GrowReservation(total, bytes);
        }
        else if (bytes < 0 && spare > 2 * _stepBytes)
        {
            Trim();
        }
    }

    /// <summary>Releases memory that was reserved ahead but is not in use.</summary>
    public void Trim()
    {
        lock (_gate)
        {
            var spare = Math.Max(0, _reservedBytes - Math.Max(0, Volatile.Read(ref _bytes)));
            var shared = Math.Min(spare, _reservation.Bytes);
            _reservation.Shrink(shared);
            _dedicated?.Shrink(spare - shared);
            AddReservedBytes(-spare);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _reservation.Dispose();
            _dedicated?.Dispose();
            AddReservedBytes(-_reservedBytes);
        }
    }

    private void GrowReservation(long total, long added)
    {
        lock (_gate)
        {
            if (_isDisposed || total <= _reservedBytes)
            {
                return;
            }

            var missing = total - _reservedBytes + _stepBytes;
            if (TryReserveFromAnyBudget(missing))
            {
                AddReservedBytes(missing);
                return;
            }

            Interlocked.Add(ref _bytes, -added);
            throw CreateOutOfMemoryError(missing);
        }
    }

    private bool TryReserveFromAnyBudget(long bytes)
    {
        _dedicated ??= Dedicated?.Open(owner);
        if (_dedicated?.TryGrow(bytes) == true || TryReserveShared(bytes))
        {
            return true;
        }

        var hasClearedCaches = Caches.ClearAll(memory);
        return hasClearedCaches && TryReserveShared(bytes);
    }

    private bool TryReserveShared(long bytes) =>
        bytes <= MaxBytes - memory.ReservedBytes && _reservation.TryGrow(bytes);

    private void AddReservedBytes(long bytes)
    {
        Interlocked.Add(ref _reservedBytes, bytes);
        Interlocked.Add(ref _relatedBytes.Value, bytes);
    }

    private SqlException CreateOutOfMemoryError(long missing)
    {
        var ownBytes = Volatile.Read(ref _relatedBytes.Value);
        var needed = ownBytes + missing;
        var cause = new MemoryLimitException(owner, needed, memory.MaxBytes);

        // A retry helps only if other work caused the shortage. An owner that grows row by row always fails just below
        // the limit, even if it could never fit. So other work is blamed only if it holds at least as much memory.
        var otherBytes = memory.ReservedBytes - ownBytes;
        var isRetriable = needed <= MaxBytes && ownBytes <= otherBytes;
        var message = cause.Message;
        if (!isRetriable && needed <= memory.MaxBytes)
        {
            message = $"{owner} needs at least {needed} bytes of memory, which exceeds its share of {ServiceMemory.Setting} ({memory.MaxBytes}).";
        }

        return new SqlException(message, cause) { State = SqlError.OutOfMemory, IsRetriable = isRetriable };
    }
}
