using System.Runtime.CompilerServices;

namespace Milena.Metadata;

/// <summary>
/// Checks one invariant. Production code passes <see cref="Platform.Invariant.Check"/>, which terminates the process on a
/// violation. Tests pass a delegate that collects the violations.
/// </summary>
internal delegate void InvariantCheck(bool holds, [CallerArgumentExpression(nameof(holds))] string condition = "");
