using System.Runtime.CompilerServices;
using Milena.Platform;

namespace Milena.Support;

/// <summary>
/// The event of a mock, a callback or a fixture: it calls <see cref="Notify"/> after it has changed what a test waits
/// for.
/// </summary>
public sealed class TestSignal
{
    private readonly ChangeSignal _signal = new();

    /// <summary>Completes at the next <see cref="Notify"/>.</summary>
    public Task Next() => _signal.Next();

    public void Notify() => _signal.Notify();

    /// <inheritdoc cref="Wait.WhenAsync(Func{Task}, Func{Task{bool}}, Func{string}?, string?)"/>
    public Task WhenAsync(
        Func<bool> condition,
        Func<string>? describe = null,
        [CallerArgumentExpression(nameof(condition))] string? expected = null) =>
        Wait.WhenAsync(Next, condition, describe, expected);
}
