using System.Runtime.CompilerServices;

namespace Milena.Platform;

/// <summary>
/// Assertions that run in tests and simulations. Those are Release builds, from which <c>Debug.Assert</c> is removed.
/// </summary>
/// <remarks>
/// A class states its invariants in one method, and calls it as <c>if (Invariant.Enabled) CheckInvariants();</c>.
/// The JIT compiler treats <see cref="Enabled"/> as a constant, so that call costs nothing in production.
/// </remarks>
internal static class Invariant
{
    /// <summary>
    /// The environment variable that enables the checks in nodes started by tests. It avoids the prefix <c>MILENA_</c>,
    /// because a node would report such a variable as an unknown setting.
    /// </summary>
    public const string Variable = "CHECK_MILENA_INVARIANTS";

    /// <summary>
    /// True under the runtime switch <c>Milena.CheckInvariants</c>, which every test project sets,
    /// or when <see cref="Variable"/> is <c>1</c>.
    /// </summary>
    public static readonly bool Enabled =
        (AppContext.TryGetSwitch("Milena.CheckInvariants", out var isOn) && isOn)
            || Environment.GetEnvironmentVariable(Variable) == "1";

    /// <summary>
    /// Ends the process if <paramref name="holds"/> is false, and prints the condition and the call stack.
    /// </summary>
    /// <remarks>
    /// An exception would not do: a supervisor would restart the actor that threw it, and the test would pass.
    /// </remarks>
    public static void Check(bool holds, [CallerArgumentExpression(nameof(holds))] string condition = "")
    {
        if (!holds)
        {
            Environment.FailFast($"Invariant violated: {condition}");
        }
    }
}
