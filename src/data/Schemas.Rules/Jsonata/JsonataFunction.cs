using System.Runtime.CompilerServices;
using Milena.Patterns;

namespace Milena.Schemas.Rules;

/// <summary>A function of JSONata: built in, written in an expression, or a regular expression.</summary>
/// <param name="Takes">The number of its parameters.</param>
/// <param name="Code">May return a <see cref="JsonataCall"/>, which is then made in its place.</param>
/// <param name="Signature">Null if it takes any arguments.</param>
internal sealed record JsonataFunction(int Takes, Func<IReadOnlyList<object?>, object?> Code, JsonataSignature? Signature = null)
{
    /// <summary>Names the function in errors.</summary>
    public string Name { get; init; } = "A function";

    /// <summary>Set if the function is a regular expression.</summary>
    public RegularExpression? Pattern { get; init; }

    public object? Apply(IReadOnlyList<object?> arguments) => new JsonataCall(this, arguments, JsonataValues.Nothing).Run();

    /// <summary>Calls it as <c>$map</c> and its like do: with as many arguments as it takes.</summary>
    public object? Call(params IReadOnlyList<object?> arguments) => Apply([.. arguments.Take(Math.Max(1, Takes))]);
}

/// <summary>A call that is still to be made. A function that ends with a call returns it, so that tail recursion needs no stack.</summary>
/// <param name="Context">The value that stands in for an argument that the signature lets the call leave out.</param>
internal sealed record JsonataCall(JsonataFunction Function, IReadOnlyList<object?> Arguments, object? Context)
{
    public object? Run()
    {
        // Functions that are made of others, as by '~>', call them without a step of the evaluator between.
        RuntimeHelpers.EnsureSufficientExecutionStack();
        object? result = this;
        while (result is JsonataCall(var function, var arguments, var context) call)
        {
            result = function.Code(function.Signature is { } signature ? signature.Fit(arguments, context) ?? throw call.Refused() : arguments);
        }

        return result;
    }

    public JsonataException Refused() => new($"{Function.Name} does not take ({string.Join(", ", Arguments.Select(one => JsonataText.Of(one)))}).");
}

/// <summary>A function that every expression has.</summary>
/// <param name="Signature">As <see cref="JsonataSignature"/> reads it.</param>
/// <param name="Apply">
/// Gets a value or <see cref="JsonataValues.Nothing"/> for each parameter. Returns null to refuse them; JSON's null is <see cref="Null"/>.
/// </param>
/// <param name="TakesNothing">Whether it also runs when its first argument was not found. Other functions then give nothing.</param>
internal sealed record JsonataBuiltIn(string Signature, Func<IReadOnlyList<object?>, object?> Apply, bool TakesNothing = false)
{
    public static object Null { get; } = new();
}
