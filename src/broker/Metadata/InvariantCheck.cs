using System.Runtime.CompilerServices;

namespace Milena.Metadata;

/// <summary>
/// A node passes <see cref="Model.Invariant.Check"/>, which ends the process. Tests of the invariants collect the
/// violations.
/// </summary>
internal delegate void InvariantCheck(bool holds, [CallerArgumentExpression(nameof(holds))] string condition = "");
