using Milena.Platform;

namespace Milena.WebConsole.Components.Pages.Sql;

/// <summary>A memory stream that reserves each buffer in a memory budget first. It owns the reservation.</summary>
internal sealed class ReservedStream(MemoryReservation memory) : MemoryStream
{
    /// <exception cref="MemoryLimitException">The budget lacks the bytes.</exception>
    public override int Capacity
    {
        get => base.Capacity;
        set
        {
            var previous = base.Capacity;
            memory.Grow(value);
            base.Capacity = value;
            memory.Shrink(previous);
        }
    }

    protected override void Dispose(bool disposing)
    {
        memory.Dispose();
        base.Dispose(disposing);
    }
}
