using System.Collections;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <summary>Compiles expressions of ksqlDB's dialect to delegates, and infers their types.</summary>
/// <param name="isLambda">
/// Whether the expression is the body of a lambda. Arithmetic on null then throws, so that the whole call that received
/// the lambda returns null.
/// </param>
internal sealed class ExpressionCompiler(Scope scope, FunctionCatalog functions, bool isLambda = false)
    : IExpressionCompiler
{
    /// <summary>IN uses a hash set if it has more values than this and all are literals.</summary>
    private const int MaxLinearSearchValues = 8;

    public Compiled Condition(Expression expression) =>
        CompileBoolean(expression, "WHERE expression") with { Source = expression };

    public Compiled Compile(Expression expression)
    {
        StatementBudget.Step(Sizes.PlanNode);
        var compiled = CompileNode(expression);
        // Reserve the full size of a constructed ARRAY, MAP or STRUCT. It holds only references to its elements, but
        // each element is copied when the value is serialized.
        return expression is ArrayOf or MapOf or StructOf ? compiled.WithMemoryReservation() : compiled;
    }

    private Compiled CompileNode(Expression expression) => expression switch
    {
        Literal literal => new Compiled(InferLiteralType(literal.Value), _ => literal.Value),
        ColumnReference reference => CompileColumn(scope.Find(reference)),
        Unary { Operator: "NOT" } not => CompileNot(not),
        Unary unary => CompileNegation(Compile(unary.Operand)),
        Binary { Operator: "AND" or "OR" } logical => CompileAndOr(logical),
        Binary { Operator: "||" } texts => CompileCall(new Call("CONCAT", [texts.Left, texts.Right])),
        Binary { Operator: "+" or "-" or "*" or "/" or "%" } arithmetic =>
            Arithmetic.Compile(
                arithmetic.Operator, Compile(arithmetic.Left), Compile(arithmetic.Right), rejectsNull: isLambda),
        Binary comparison => CompileComparison(comparison),
        Between between => Compile(
            new Binary(
                "AND", new Binary(">=", between.Value, between.Low), new Binary("<=", between.Value, between.High))),
        In @in => CompileIn(@in),
        Like like => LikePattern.Compile(Compile(like.Value), Compile(like.Pattern), like.Escape),
        IsNull isNull => CompileIsNull(Compile(isNull.Value)),
        Case @case => CompileCase(@case),
        Cast cast => Compile(TargetTyping.OfCast.Apply(cast.Value, cast.Type)).As(cast.Type).OrNull(cast),
        Subscript subscript => CompileSubscript(Compile(subscript.Value), Compile(subscript.Index)),
        Field field => CompileFieldAccess(Compile(field.Value), field.Name),
        ArrayOf array => CompileArray(array),
        MapOf map => CompileMap(map),
        StructOf fields => CompileStruct(fields),
        Call call => CompileCall(call),
        Computed computed => computed.Compile([.. computed.Arguments.Select(Compile)]),
        SubQuery => throw new SqlException("A query within another works only in a SELECT that ends."),
        Star => Compile(new Literal(1)),
        Lambda or Parameter or Quantified or Slice or RowOf or DefaultValue =>
            throw new SqlException($"{expression.GetType().Name} cannot stand here."),
    };

    private Compiled CompileComparison(Binary comparison)
    {
        var (sign, left, right) = Comparisons.ParseTimeLiterals(comparison);
        return Comparisons.Compile(sign, Compile(left), Compile(right));
    }

    private Compiled CompileBoolean(Expression expression, string clause)
    {
        var compiled = Compile(expression);
        if (compiled.Type != SqlType.Boolean)
        {
            throw new SqlException(
                $"{clause} needs a BOOLEAN condition, and this one has the type {compiled.Type?.ToString() ?? "NULL"}.");
        }

        return compiled;
    }

    private static SqlType? InferLiteralType(object? literal) => literal switch
    {
        null => null,
        string => SqlType.String,
        int => SqlType.Integer,
        long => SqlType.Bigint,
        double => SqlType.Double,
        bool => SqlType.Boolean,
        decimal or WideDecimal => Decimals.InferLiteralType(literal),
        _ => throw new SqlException($"A literal of {literal.GetType().Name} has no type."),
    };

    private static Compiled CompileIsNull(Compiled value) => new(SqlType.Boolean, row =>
    {
        if (value.Evaluate(row) is not null)
        {
            return false;
        }

        RowProblems.ClearFailure();
        return true;
    });

    private static Compiled CompileNegation(Compiled value)
    {
        if (value.Type is not { IsNumber: true } type)
        {
            throw new SqlException($"- needs a number, and not {value.Type?.ToString() ?? "NULL"}.");
        }

        return new Compiled(type, row => value.Evaluate(row) switch
        {
            null => null,
            int number => -number,
            long number => -number,
            double number => -number,
            var number => Decimals.Negate(number),
        });
    }

    private static Compiled CompileFieldAccess(Compiled value, string name)
    {
        var fields = value.Type as StructType
            ?? throw new SqlException($"Only a STRUCT has fields, and the value before -> is {value.Type}.");
        var index = fields.Fields.ToList().FindIndex(field => field.Name == name);
        if (index < 0)
        {
            throw new SqlException($"There is no field '{name}' in {fields}.");
        }

        return new Compiled(fields.Fields[index].Type, row => ((object?[]?)value.Evaluate(row))?[index]);
    }

    private static Compiled CompileSubscript(Compiled value, Compiled index)
    {
        switch (value.Type)
        {
            case ArrayType array when index.Type is { IsNumber: true }:
                return CompileArraySubscript(array, value, index.As(SqlType.Integer));
            case MapType map:
                return CompileMapSubscript(map, value, index.As(map.Key));
            default:
                throw new SqlException(
                    $"[] needs an ARRAY and a number, or a MAP and a key, and not {value.Type} and {index.Type}.");
        }
    }

    private static Compiled CompileArraySubscript(ArrayType type, Compiled array, Compiled index) =>
        new(type.Item, row =>
        {
            if (array.Evaluate(row) is not IList items || index.Evaluate(row) is not int number)
            {
                return null;
            }

            return GetArrayItem(items, number);
        });

    private static Compiled CompileMapSubscript(MapType type, Compiled map, Compiled index) => new(type.Value, row =>
    {
        if (map.Evaluate(row) is not Dictionary<object, object?> entries || index.Evaluate(row) is not { } key)
        {
            return null;
        }

        return entries.GetValueOrDefault(key);
    });

    /// <summary>
    /// Returns the item at a one-based position, or null if it is out of range. A negative position counts from the
    /// end.
    /// </summary>
    private static object? GetArrayItem(IList items, int number)
    {
        var index = number < 0 ? items.Count + number : number - 1;
        return index >= 0 && index < items.Count ? items[index] : null;
    }

    private Compiled CompileColumn(int index) => new(scope.Columns[index].Type, row => row[index]);

    /// <summary>
    /// Compiles NOT. NOT NULL is null, but a comparison with null yields false in this dialect, so negating that
    /// comparison yields true.
    /// </summary>
    private Compiled CompileNot(Unary not)
    {
        var value = CompileBoolean(not.Operand, "NOT");
        return new Compiled(SqlType.Boolean, row => value.Evaluate(row) is bool flag ? !flag : null);
    }

    private Compiled CompileAndOr(Binary logical)
    {
        var left = CompileBoolean(logical.Left, logical.Operator);
        var right = CompileBoolean(logical.Right, logical.Operator);
        if (logical.Operator == "AND")
        {
            return new Compiled(SqlType.Boolean, row => left.Evaluate(row) is true && right.Evaluate(row) is true);
        }

        return new Compiled(SqlType.Boolean, row => left.Evaluate(row) is true || right.Evaluate(row) is true);
    }

    private Compiled CompileIn(In @in)
    {
        var (_, values) = new OneType(Compile).ConvertToCommonType([@in.Value, .. @in.Values]);
        var operand = values[0];
        var candidates = values[1..];
        if (@in.Values.Count > MaxLinearSearchValues && @in.Values.All(value => value is Literal))
        {
            var keys = candidates.Select(candidate => new SqlKey([candidate.Evaluate([])])).ToHashSet();
            return new Compiled(
                SqlType.Boolean, row => operand.Evaluate(row) is { } value && keys.Contains(new SqlKey([value])));
        }

        return new Compiled(SqlType.Boolean, row =>
        {
            var value = operand.Evaluate(row);
            return value is not null && candidates.Exists(candidate => Values.AreEqual(candidate.Evaluate(row), value));
        });
    }

    private Compiled CompileCase(Case @case)
    {
        var conditions = new List<Compiled>();
        foreach (var branch in @case.Cases)
        {
            if (@case.Value is null)
            {
                conditions.Add(CompileBoolean(branch.When, "WHEN"));
            }
            else
            {
                conditions.Add(Compile(new Binary("=", @case.Value, branch.When)));
            }
        }

        // ELSE is compiled first, so an error in it is reported before one in a THEN.
        var elseResult = @case.Else is null ? new Compiled(null, _ => null) : Compile(@case.Else);
        var results = @case.Cases.Select(branch => Compile(branch.Then)).Append(elseResult).ToList();
        var type = FindCommonType(results, "CASE") ?? throw new SqlException(
            "This CASE has no type, because every result is NULL. CAST one result to the type that is meant.");
        results = [.. results.Select(result => result.As(type))];
        return new Compiled(type, row =>
        {
            for (var i = 0; i < conditions.Count; i++)
            {
                if (conditions[i].Evaluate(row) is true)
                {
                    return results[i].Evaluate(row);
                }
            }

            return results[^1].Evaluate(row);
        });
    }

    private static SqlType? FindCommonType(IEnumerable<Compiled> values, string what)
    {
        SqlType? type = null;
        foreach (var value in values)
        {
            if (value.Type is not null)
            {
                type = Casts.Common(type, value.Type)
                    ?? throw new SqlException(
                        $"All values of {what} need one type, and there are {type} and {value.Type}.");
            }
        }

        return type;
    }

    private Compiled CompileArray(ArrayOf array)
    {
        var (type, items) = new OneType(Compile).ConvertToCommonType(array.Items);
        if (items.Count == 0)
        {
            throw new SqlException("ARRAY[] has no item to take its type from. Give it an item.");
        }

        if (type is null)
        {
            throw new SqlException(
                "This ARRAY has no type, because every item is NULL. CAST a NULL to the type that is meant.");
        }

        return new Compiled(new ArrayType(type), row => items.ConvertAll(item => item.Evaluate(row)));
    }

    private Compiled CompileMap(MapOf map)
    {
        var (keyType, keys) = new OneType(Compile).ConvertToCommonType([.. map.Entries.Select(entry => entry.Key)]);
        var (valueType, values) = new OneType(Compile)
            .ConvertToCommonType([.. map.Entries.Select(entry => entry.Value)]);
        if (keys.Count == 0)
        {
            throw new SqlException("MAP() has no entry to take its types from. Give it an entry, as in MAP('a' := 1).");
        }

        if (keyType is null || valueType is null)
        {
            var untypedPart = keyType is null ? "key" : "value";
            throw new SqlException(
                $"This MAP has no type, because every {untypedPart} is NULL. CAST a NULL to the type that is meant.");
        }

        return CreateMapConstructor(new MapType(keyType, valueType), keys, values);
    }

    internal static Compiled CreateMapConstructor(MapType type, List<Compiled> keys, List<Compiled> values) =>
        new(type, row =>
        {
            var entries = new Dictionary<object, object?>();
            for (var i = 0; i < keys.Count; i++)
            {
                var key = keys[i].Evaluate(row);
                if (key is null && type.Key == SqlType.String)
                {
                    // A null string key becomes the key "null", as in ksqlDB.
                    key = "null";
                }

                if (key is not null)
                {
                    entries[key] = values[i].Evaluate(row);
                }
            }

            return entries;
        });

    /// <exception cref="SqlException">Two fields have one name.</exception>
    internal static void CheckUniqueFieldNames(StructOf fields)
    {
        if (fields.Fields.GroupBy(field => field.Name).FirstOrDefault(group => group.Count() > 1) is { } duplicate)
        {
            throw new SqlException($"The STRUCT names the field {duplicate.Key} twice. Rename one of them.");
        }
    }

    private Compiled CompileStruct(StructOf fields)
    {
        CheckUniqueFieldNames(fields);
        var values = fields.Fields.Select(field => (field.Name, Value: Compile(field.Value).OrNull())).ToList();
        foreach (var (name, value) in values)
        {
            if (value.Type is null)
            {
                throw new SqlException($"The field {name} is NULL, and has no type.");
            }
        }

        var type = new StructType([.. values.Select(field => (field.Name, field.Value.Type!))]);
        return new Compiled(type, row => values.Select(field => field.Value.Evaluate(row)).ToArray());
    }

    private Compiled CompileCall(Call call)
    {
        if (call.Arguments is [Star])
        {
            call = call with { Arguments = [] };
        }

        var valueArguments = call.Arguments.Select(CompileValueArgument).ToList();
        var types = call.Arguments.Zip(valueArguments, GetArgumentType).ToList();
        var (function, parameters, result) = functions.Find(call.Name, types);
        if (call.Arguments.Any(argument => argument is Lambda))
        {
            return new LambdaCalls(scope, functions).Compile(call, function, valueArguments);
        }

        var arguments = new Compiled[valueArguments.Count];
        for (var i = 0; i < arguments.Length; i++)
        {
            var argument = valueArguments[i]!;
            arguments[i] = parameters[i] is AnyType ? argument : argument.As(parameters[i]);
        }

        return new Compiled(result, row => Invoke(function, result, arguments, row));
    }

    private Compiled? CompileValueArgument(Expression argument) => argument switch
    {
        // Lambdas are compiled later, because the types of their parameters follow from the other arguments.
        Lambda => null,
        Parsing.Call or Parsing.Field => Compile(argument).OrNull(argument),
        _ => Compile(argument),
    };

    private static SqlType? GetArgumentType(Expression argument, Compiled? compiled)
    {
        if (argument is Lambda lambda)
        {
            // STRING is a placeholder: only the number of parameters is known yet.
            return new LambdaType([.. lambda.Parameters.Select(_ => SqlType.String)], SqlType.String);
        }

        return compiled!.Type;
    }

    internal static object? Invoke(Function function, SqlType result, Compiled[] arguments, object?[] row)
    {
        var values = new object?[arguments.Length];
        for (var i = 0; i < arguments.Length; i++)
        {
            values[i] = arguments[i].Evaluate(row);
            if (values[i] is null && !function.AcceptsNull)
            {
                return null;
            }
        }

        return function.Call(values, result);
    }
}
