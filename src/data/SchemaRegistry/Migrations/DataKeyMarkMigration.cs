using Milena.SchemaRegistry.Keys;

namespace Milena.SchemaRegistry.Migrations;

/// <summary>
/// Writes the <see cref="DataKeyMark"/> for keys that a release up to 0.4.0 has stored, when they are first read.
/// Thread-safe.
/// </summary>
internal sealed class DataKeyMarkMigration(RegistryLog schemas)
{
    private readonly Lock _lock = new();
    private Task _marking = Task.CompletedTask;

    /// <summary>A read must not depend on a write, so the next read repeats a failed one.</summary>
    public void QueueMarkIfMissing(KeyState keys)
    {
        if (!DataKeyMark.IsMissing(keys, schemas.State))
        {
            return;
        }

        lock (_lock)
        {
            if (_marking.IsCompleted)
            {
                _marking = schemas.QueueWrite(DataKeyMark.DecideWrite);
            }
        }
    }
}
