using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using static Milena.Schemas.Rules.JsonataNode;

namespace Milena.Schemas.Rules;

/// <summary>The variables of one block or function call, linked to the enclosing scope.</summary>
internal sealed class JsonataScope(JsonataScope? outer)
{
    private readonly Dictionary<string, object?> _values = [];

    public object? Find(string name)
    {
        for (var scope = this; scope is not null; scope = scope.Outer)
        {
            if (scope._values.TryGetValue(name, out var value))
            {
                return value;
            }
        }

        return JsonataValues.Nothing;
    }

    public void Set(string name, object? value) => _values[name] = value;

    private JsonataScope? Outer { get; } = outer;
}

/// <summary>Evaluates a JSONata expression for one input.</summary>
internal sealed class JsonataEvaluator
{
    /// <summary>Bounds the depth of the evaluation, because functions may be recursive.</summary>
    private const int MaxDepth = 500;

    /// <summary>Bounds the evaluation to a few seconds, because an expression could run forever.</summary>
    private const int MaxSteps = 10_000_000;

    private static readonly object Nothing = JsonataValues.Nothing;
    private static readonly JsonataSignature UpdateSignature = new("(oa)");

    private readonly object? _root;

    /// <summary>
    /// The input of the first step of a path. A root array is wrapped, so that this step sees one value and only the
    /// next sees its items.
    /// </summary>
    private readonly object? _wrappedRoot;
    private int _depth;
    private int _steps;

    private JsonataEvaluator(object? root)
    {
        _root = root;
        _wrappedRoot = root is IReadOnlyList<object?> ? new JsonataList(isFound: false) { root } : root;
    }

    /// <returns><see cref="JsonataValues.Nothing"/> if the expression matches nothing.</returns>
    /// <exception cref="JsonataException">The expression fails with this input.</exception>
    public static object? Evaluate(JsonataNode expression, object? input)
    {
        var evaluator = new JsonataEvaluator(input);
        try
        {
            return evaluator.Evaluate(expression, evaluator._wrappedRoot, new JsonataScope(null));
        }
        catch (InsufficientExecutionStackException e)
        {
            throw new JsonataException("The expression calls itself or nests values too many levels deep.", e);
        }
        catch (RegexMatchTimeoutException e)
        {
            throw new JsonataException("A pattern takes too long.", e);
        }
    }

    /// <param name="isTailPosition">
    /// Whether the node is in tail position. A call is then returned, and the function's caller runs it.
    /// </param>
    private object? Evaluate(JsonataNode node, object? input, JsonataScope scope, bool isTailPosition = false)
    {
        if (_depth >= MaxDepth)
        {
            throw new JsonataException($"The expression calls itself more than {MaxDepth} levels deep.");
        }

        _steps++;
        if (_steps > MaxSteps)
        {
            throw new JsonataException("The expression takes too long.");
        }

        // The depth limit alone does not protect the stack: functions that call other functions use more of it per
        // level.
        RuntimeHelpers.EnsureSufficientExecutionStack();
        _depth++;

        // A call can be deferred to the caller only if its result needs no further processing here.
        var allowsTailCall = isTailPosition && node is { Filters: [], Group: null, KeepsArray: false };
        var value = EvaluateNode(node, input, scope, allowsTailCall);

        // A path has already applied the filters of its steps.
        if (node is not (Field or PathOf))
        {
            value = ApplyFilters(node, value, scope);
        }

        if (node.Group is { } group)
        {
            value = MakeObject(group, value, scope);
        }

        _depth--;
        return JsonataValues.Collapse(value);
    }

    /// <param name="isLast">Whether the node is in tail position.</param>
    private object? EvaluateNode(JsonataNode node, object? input, JsonataScope scope, bool isLast) => node switch
    {
        Literal literal => literal.Value,
        Field or PathOf or Sort => WalkPath(node, input, scope),
        Variable variable => LookUpVariable(variable.Name, input, scope),
        Wildcard => ListMembers(input),
        Descendants => ListDescendants(input),
        Binary binary => ApplyOperator(binary, input, scope),
        Negation negation => Negate(Evaluate(negation.Operand, input, scope)),
        ArrayOf array => MakeArray(array, input, scope),
        ObjectOf members => MakeObject(members, input, scope),
        Block block => EvaluateBlock(block, input, new JsonataScope(scope), isLast),
        Condition condition => EvaluateCondition(condition, input, scope, isLast),
        Assignment assignment => AssignVariable(assignment, input, scope),
        Call call => EvaluateCall(call, input, scope, isLast),
        PartialCall call => BindPartialArguments(call, input, scope),
        Lambda lambda => CreateFunction(lambda, input, scope),
        Transform transform => CreateFunction(transform, scope),
        Placeholder => throw new JsonataException("A question mark stands for an argument, and not alone."),
    };

    private static object? Negate(object? number) => number == Nothing ? Nothing : JsonataValues.Negate(number);

    private static JsonataList ListDescendants(object? input)
    {
        var descendants = new JsonataList();
        AddDescendants(input, descendants);
        return descendants;
    }

    private JsonataList ListMembers(object? input)
    {
        var values = input is ValueMap map ? [.. map.Values] : GetContextValue(input) as IReadOnlyList<object?>;
        var members = new JsonataList();
        foreach (var value in values ?? [])
        {
            members.AddFlattened(value);
        }

        return members;
    }

    private object? AssignVariable(Assignment assignment, object? input, JsonataScope scope)
    {
        var value = Evaluate(assignment.Value, input, scope);
        scope.Set(assignment.Name, value);
        return value;
    }

    private object? EvaluateCall(Call node, object? input, JsonataScope scope, bool isTailPosition)
    {
        var call = new JsonataCall(
            ResolveFunction(node.Function, input, scope),
            [.. node.Arguments.Select(argument => Evaluate(argument, input, scope))],
            GetContextValue(input));
        return isTailPosition ? call : call.Run();
    }

    private JsonataFunction CreateFunction(Lambda lambda, object? input, JsonataScope scope) =>
        new(lambda.Parameters.Count, Signature: lambda.Signature, Code: arguments =>
        {
            var bodyScope = new JsonataScope(scope);
            for (var i = 0; i < lambda.Parameters.Count; i++)
            {
                bodyScope.Set(lambda.Parameters[i], i < arguments.Count ? arguments[i] : Nothing);
            }

            return Evaluate(lambda.Body, input, bodyScope, isTailPosition: true);
        });

    private JsonataFunction CreateFunction(Transform transform, JsonataScope scope) =>
        new(1, arguments => ApplyTransform(transform, arguments[0], scope), UpdateSignature);

    private object? LookUpVariable(string name, object? input, JsonataScope scope)
    {
        // The name has no leading dollar sign, so these two cases are $ (the context value) and $$ (the root).
        switch (name)
        {
            case "":
                return GetContextValue(input);
            case "$":
                return _root;
            default:
                var value = scope.Find(name);
                return value != Nothing ? value : JsonataFunctions.Find(name) ?? Nothing;
        }
    }

    private object? EvaluateBlock(Block block, object? input, JsonataScope scope, bool isTailPosition)
    {
        var result = Nothing;
        for (var i = 0; i < block.Expressions.Count; i++)
        {
            result = Evaluate(block.Expressions[i], input, scope, isTailPosition && i == block.Expressions.Count - 1);
        }

        return result;
    }

    private object? EvaluateCondition(Condition node, object? input, JsonataScope scope, bool isTailPosition)
    {
        var test = Evaluate(node.Test, input, scope);
        if (JsonataValues.IsTrue(test))
        {
            return Evaluate(node.Then, input, scope, isTailPosition);
        }

        return node.Else is null ? Nothing : Evaluate(node.Else, input, scope, isTailPosition);
    }

    private object? GetContextValue(object? input) => ReferenceEquals(input, _wrappedRoot) ? _root : input;

    /// <summary>Evaluates a path: applies each step to every result of the previous step.</summary>
    private object? WalkPath(JsonataNode path, object? input, JsonataScope scope)
    {
        var steps = path is PathOf several ? several.Steps : [path];
        var current = steps[0] is Variable || input is not IReadOnlyList<object?> list ? [input] : list;
        for (var i = 0; i < steps.Count && current.Count > 0; i++)
        {
            var step = steps[i];
            if (step is Sort sort)
            {
                var sorted = new JsonataList();
                sorted.AddFlattened(ApplyFilters(step, SortByTerms(sort, current, scope), scope));
                current = sorted;
                continue;
            }

            if (i == 0 && step is ArrayOf)
            {
                current = JsonataValues.ListOf(Evaluate(step, input, scope));
                continue;
            }

            var found = new List<object?>();
            foreach (var item in current)
            {
                // Look up a name directly. Evaluate would treat it as a path of its own, and recurse endlessly.
                var value = step is Field field
                    ? JsonataValues.Collapse(ApplyFilters(step, LookUpField(field.Name, item), scope))
                    : Evaluate(step, item, scope);
                if (value != Nothing)
                {
                    found.Add(value);
                }
            }

            if (i == steps.Count - 1 && found is [IReadOnlyList<object?> only and not JsonataList { IsSequence: true }])
            {
                // An array from the data stays an array, even with a single item.
                current = only;
                break;
            }

            var flat = new JsonataList();
            foreach (var value in found)
            {
                if (step is ArrayOf && i == steps.Count - 1)
                {
                    flat.Add(value);
                }
                else
                {
                    flat.AddFlattened(value);
                }
            }

            current = flat;
        }

        if (!path.KeepsArray)
        {
            return current;
        }

        var resultArray = new JsonataList { KeepsArray = true };
        if (steps[^1] is ArrayOf && current is JsonataList { IsSequence: false })
        {
            resultArray.Add(current);
        }
        else
        {
            resultArray.AddRange(current);
        }

        return resultArray.Count == 0 ? Nothing : resultArray;
    }

    /// <summary>The field of an object, or that field of each item of an array.</summary>
    public static object? LookUpField(string name, object? input)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        RuleBudget.Spend();
        if (input is ValueMap map)
        {
            return map.TryGet(name, out var value) ? value : Nothing;
        }

        var found = new JsonataList();
        foreach (var item in input as IReadOnlyList<object?> ?? [])
        {
            found.AddFlattened(LookUpField(name, item));
        }

        return JsonataValues.Collapse(found);
    }

    private static void AddDescendants(object? value, JsonataList descendants)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        RuleBudget.Spend();
        if (value is not IReadOnlyList<object?> list)
        {
            descendants.Add(value);
            list = value is ValueMap map ? [.. map.Values] : [];
        }

        foreach (var item in list)
        {
            AddDescendants(item, descendants);
        }
    }

    private object? ApplyFilters(JsonataNode node, object? value, JsonataScope scope)
    {
        foreach (var filter in node.Filters)
        {
            var items = JsonataValues.ListOf(value);
            var selected = new JsonataList();
            if (filter is Literal { Value: long or double } index)
            {
                var at = ToListIndex(index.Value, items.Count);
                if (at >= 0 && at < items.Count)
                {
                    // An item that is an array stays an array, even with a single item.
                    selected = new JsonataList(isFound: items[at] is not IReadOnlyList<object?>);
                    selected.AddFlattened(items[at]);
                }
            }
            else
            {
                for (var i = 0; i < items.Count; i++)
                {
                    var test = Evaluate(filter, items[i], scope);
                    var positions = JsonataValues.ListOf(test);
                    RuleBudget.Spend(positions.Count);
                    var selectsByPosition = positions.Count > 0 && positions.All(ValueOrder.IsNumber);
                    var isSelected = selectsByPosition
                        ? positions.Any(position => ToListIndex(position, items.Count) == i)
                        : JsonataValues.IsTrue(test);
                    if (isSelected)
                    {
                        selected.Add(items[i]);
                    }
                }
            }

            value = selected;
        }

        if (node.KeepsArray && value is JsonataList { IsSequence: true, Count: > 0 } found)
        {
            found.KeepsArray = true;
        }

        return value;
    }

    /// <summary>Converts a number in a filter to an index. Negative numbers count from the end.</summary>
    private static int ToListIndex(object? position, int count)
    {
        var at = Math.Floor(JsonataValues.NumberOf(position)!.Value);
        return (int)Math.Clamp(at < 0 ? at + count : at, -1, int.MaxValue);
    }

    private JsonataList MakeArray(ArrayOf node, object? input, JsonataScope scope)
    {
        var array = new JsonataList(isFound: false);
        foreach (var part in node.Items)
        {
            var value = Evaluate(part, input, scope);
            if (part is ArrayOf)
            {
                array.Add(value);
            }
            else
            {
                array.AddFlattened(value);
            }
        }

        return array;
    }

    /// <summary>Evaluates an object constructor. Input items with the same key are grouped into one member.</summary>
    private ValueMap MakeObject(ObjectOf node, object? input, JsonataScope scope)
    {
        var groups = new OrderedDictionary<string, (JsonataList Items, int Member)>();
        var items = input == Nothing || input is IReadOnlyList<object?> { Count: 0 }
            ? [Nothing]
            : JsonataValues.ListOf(input);
        foreach (var item in items)
        {
            for (var i = 0; i < node.Members.Count; i++)
            {
                var key = Evaluate(node.Members[i].Key, item, scope);
                if (key == Nothing)
                {
                    continue;
                }

                var name = key as string
                    ?? throw new JsonataException($"The key {JsonataText.Of(key)} of an object is no string.");
                if (!groups.TryGetValue(name, out var group))
                {
                    group = ([], i);
                    groups[name] = group;
                }

                if (group.Member != i)
                {
                    throw new JsonataException($"Two members of an object have the key '{name}'.");
                }

                group.Items.AddFlattened(item);
            }
        }

        RuleBudget.SpendOnMap();
        var result = new ValueMap();
        foreach (var (name, (group, member)) in groups)
        {
            var value = Evaluate(
                node.Members[member].Value, group.Count == 0 ? Nothing : JsonataValues.Collapse(group), scope);
            if (value != Nothing)
            {
                result[name] = value;
            }
        }

        return result;
    }

    private JsonataList SortByTerms(Sort node, IReadOnlyList<object?> items, JsonataScope scope)
    {
        var keyed = items.Select(
            item => (Item: item, Keys: node.Terms.Select(term => Evaluate(term.Key, item, scope)).ToArray())).ToList();
        var sorted = new JsonataList();
        sorted.AddRange(JsonataValues.Sort(keyed, (left, right) =>
        {
            for (var i = 0; i < left.Keys.Length; i++)
            {
                var order = Compare(left.Keys[i], right.Keys[i]);
                if (order != 0)
                {
                    var hasBothKeys = left.Keys[i] != Nothing && right.Keys[i] != Nothing;
                    return node.Terms[i].IsDescending && hasBothKeys ? -order : order;
                }
            }

            return 0;
        }).Select(item => item.Item));
        return sorted;

        // Items without the key come last, in both directions.
        static int Compare(object? left, object? right)
        {
            if (left == Nothing)
            {
                return right == Nothing ? 0 : 1;
            }

            if (right == Nothing)
            {
                return -1;
            }

            var areComparable = (left is string && right is string)
                || (ValueOrder.IsNumber(left) && ValueOrder.IsNumber(right));
            if (!areComparable)
            {
                throw new JsonataException("Only numbers can be sorted among numbers, and strings among strings.");
            }

            return ValueOrder.Compare(left, right) ?? 0;
        }
    }

    private object? ApplyTransform(Transform node, object? value, JsonataScope scope)
    {
        var copy = JsonataValues.Copy(value);
        foreach (var target in JsonataValues.ListOf(Evaluate(node.Location, copy, scope)).OfType<ValueMap>())
        {
            var change = Evaluate(node.Update, target, scope);
            var members = change == Nothing ? [] : change as ValueMap;
            if (members is null)
            {
                throw new JsonataException("What a transform changes is no object.");
            }

            foreach (var (name, member) in members)
            {
                // Copy the new value. It may contain the object that is being changed, which would create a cycle.
                target[name] = JsonataValues.Copy(member);
            }

            var deleted = node.Deletion is null ? [] : JsonataValues.ListOf(Evaluate(node.Deletion, target, scope));
            foreach (var name in deleted)
            {
                target.Remove(name as string ?? throw new JsonataException("What a transform deletes is no name."));
            }
        }

        return copy;
    }

    private JsonataFunction ResolveFunction(JsonataNode function, object? input, JsonataScope scope)
    {
        if (Evaluate(function, input, scope) is JsonataFunction found)
        {
            return found;
        }

        var name = function is Variable variable ? $"${variable.Name}" : (function as Field)?.Name;
        throw new JsonataException($"There is no function '{name}'.");
    }

    private JsonataFunction BindPartialArguments(PartialCall call, object? input, JsonataScope scope)
    {
        var function = ResolveFunction(call.Function, input, scope);
        var boundArguments = call.Arguments
            .Select(argument => argument is Placeholder ? null : Evaluate(argument, input, scope))
            .ToList();
        var placeholders = Enumerable.Range(0, boundArguments.Count)
            .Where(position => call.Arguments[position] is Placeholder)
            .ToList();
        return new JsonataFunction(placeholders.Count, remainingArguments =>
        {
            var arguments = boundArguments.ToArray();
            for (var i = 0; i < placeholders.Count; i++)
            {
                arguments[placeholders[i]] = i < remainingArguments.Count ? remainingArguments[i] : Nothing;
            }

            return function.Apply(arguments);
        });
    }

    private object? ApplyOperator(Binary node, object? input, JsonataScope scope)
    {
        if (node is { Operator: "~>", Right: Call call })
        {
            // In "x ~> f(y)", x becomes the call's first argument.
            return Evaluate(call with { Arguments = [node.Left, .. call.Arguments] }, input, scope);
        }

        var left = Evaluate(node.Left, input, scope);
        switch (node.Operator)
        {
            case "and":
                return JsonataValues.IsTrue(left) && JsonataValues.IsTrue(Evaluate(node.Right, input, scope));
            case "or":
                return JsonataValues.IsTrue(left) || JsonataValues.IsTrue(Evaluate(node.Right, input, scope));
            case "?:":
                return JsonataValues.IsTrue(left) ? left : Evaluate(node.Right, input, scope);
            case "??":
                return left != Nothing ? left : Evaluate(node.Right, input, scope);
            case "~>":
                var function = Evaluate(node.Right, input, scope) as JsonataFunction
                    ?? throw new JsonataException("Behind '~>' stands no function.");
                if (left is JsonataFunction first)
                {
                    return new JsonataFunction(first.Takes, arguments => function.Apply([first.Apply(arguments)]));
                }

                return function.Apply([left]);
            default:
                return JsonataOperators.Apply(node.Operator, left, Evaluate(node.Right, input, scope));
        }
    }
}
