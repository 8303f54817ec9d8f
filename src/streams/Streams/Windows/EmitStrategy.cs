namespace Milena.Streams;

/// <summary>When a windowed table emits its results.</summary>
public enum EmitStrategy
{
    /// <summary>Each time a record is added to a window.</summary>
    OnWindowUpdate,

    /// <summary>Once, when the window closes. Windows close as the timestamps of later records advance.</summary>
    OnWindowClose,
}
