namespace Milena.Streams;

/// <summary>When a windowed table emits its results.</summary>
public enum EmitStrategy
{
    /// <summary>With each record that a window takes.</summary>
    OnWindowUpdate,

    /// <summary>Once, when the window closes. Windows close as the timestamps of later records advance.</summary>
    OnWindowClose,
}
