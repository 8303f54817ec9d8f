using System.Collections;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.Analysis;

/// <summary>Three-valued logic, comparisons and arithmetic. Other operators are functions.</summary>
internal sealed partial class PgCompiler
{
    private const string NotDistinct = "IS NOT DISTINCT";

    /// <exception cref="SqlException">The types have no such operator.</exception>
    public Compiled CompileOperator(string sign, Compiled left, Compiled right)
    {
        // Charge the budget per operator: a row comparison compiles one operator for every field, including nested
        // fields.
        StatementBudget.Step(Sizes.PlanNode);
        if (sign is "=" or "<>" or "<" or "<=" or ">" or ">=" or NotDistinct)
        {
            return CompileComparison(sign, left, right);
        }

        var isArithmetic = sign is "+" or "-" or "*" or "/" or "%";
        if (isArithmetic && FindCommonType(left, right) is { } type && PgArithmetic.Find(sign, type) is { } calculate)
        {
            type = PgTypes.WithoutLimits(type);
            return CreateStrictCall(type, CastTo(left, type), CastTo(right, type), calculate);
        }

        return TryCompileOverload(sign, [left, right]) ?? throw CreateUndefinedOperatorError(sign, left, right);
    }

    /// <summary>
    /// Finds the type to which both operands of a comparison or calculation are converted, or null if there is none.
    /// </summary>
    public static SqlType? FindCommonType(Compiled left, Compiled right)
    {
        var first = left.IsUntyped ? null : left.Type;
        var second = right.IsUntyped ? null : right.Type;
        if (first is null || second is null)
        {
            // Compare with the one-character type "char" as text, so that the literal is not truncated.
            var knownType = first ?? second;
            if (knownType is null || knownType == PgTypes.Char)
            {
                return SqlType.String;
            }

            return PgTypes.WithoutLimits(knownType);
        }

        // If real is mixed with another numeric type, use double precision, because real would lose digits.
        var type = PgCasts.FindCommonType(first, second);
        return type == PgTypes.Real && first != second ? SqlType.Double : type;
    }

    /// <summary>Casts a value so that equal values have one representation, which is not fit to be shown.</summary>
    public Compiled CastToKey(Compiled value, SqlType type)
    {
        value = CastTo(value, type);
        return JsonbEquality.FindConversion(type) is { } toKey ? CreateStrictCall(type, value, toKey) : value;
    }

    private static SqlException CreateUndefinedOperatorError(string sign, Compiled? left, Compiled right)
    {
        var leftType = left is null ? "" : GetDisplayType(left) + " ";
        var symbol = sign == NotDistinct ? "=" : sign;
        return SqlError.Of(
            SqlError.UndefinedFunction, $"operator does not exist: {leftType}{symbol} {GetDisplayType(right)}");
    }

    private static string GetDisplayType(Compiled value) => PgTypes.Display(value.IsUntyped ? null : value.Type);

    /// <summary>
    /// Creates a slot: a placeholder that reads an already evaluated operand. The caller passes the array of operands
    /// in place of a row.
    /// </summary>
    private static Compiled CreateSlot(SqlType? type, int index) => new(type, row => row[index]);

    /// <summary>A constant needs no slot, and a literal must remain a literal so that its type is inferred.</summary>
    private static Compiled CreateSlotUnlessConstant(Compiled value, int index) =>
        value.IsConstant ? value : CreateSlot(value.Type, index);

    /// <param name="decisive">The operand value that short-circuits: true for OR, and false for AND.</param>
    private static Compiled CompileAndOr(bool decisive, params Compiled[] parts) =>
        CreateExpression(SqlType.Boolean, parts, row =>
        {
            var result = Box(!decisive);
            foreach (var part in parts)
            {
                var value = part.Evaluate(row);
                if (value is bool flag && flag == decisive)
                {
                    return value;
                }

                if (value is null)
                {
                    result = null;
                }
            }

            return result;
        });

    private static Compiled CompileNot(Compiled value) =>
        CreateStrictCall(SqlType.Boolean, value, flag => Box(!(bool)flag));

    private Compiled CompileUnary(Unary unary)
    {
        switch (unary.Operator)
        {
            case "NOT":
                return CompileNot(Condition(unary.Operand, "NOT"));
            case "IS NOT NULL":
                return CompileNullTest(unary.Operand, isNull: false);
            case "IS TRUE" or "IS FALSE":
                var test = Condition(unary.Operand, unary.Operator);
                var wanted = unary.Operator == "IS TRUE";
                return CreateExpression(
                    SqlType.Boolean, [test], row => Box(test.Evaluate(row) is bool flag && flag == wanted));
            default:
                var value = Compile(unary.Operand);
                return TryCompileOverload(unary.Operator, [value])
                    ?? throw CreateUndefinedOperatorError(unary.Operator, null, value);
        }
    }

    private Compiled CompileNullTest(Expression expression, bool isNull)
    {
        var tests = CompileNullTestOperands(expression).Select(CreateTest).ToArray();
        return tests is [var only] ? only : CompileAndOr(decisive: false, tests);

        Compiled CreateTest(Compiled value) =>
            CreateExpression(SqlType.Boolean, [value], input => Box((value.Evaluate(input) is null) == isNull));
    }

    /// <summary>A row is null if all its fields are, and not null if none is. A STRUCT is one value.</summary>
    private IEnumerable<Compiled> CompileNullTestOperands(Expression expression)
    {
        if (expression is RowOf row)
        {
            return row.Items.Select(Compile);
        }

        var value = Compile(expression);
        if (expression is Computed { Text: WholeRows.Text } && value.Type is StructType type)
        {
            return type.Fields.Select((_, index) => CompileFieldAccess(value, index));
        }

        return [value];
    }

    private Compiled CompileBinary(Binary binary)
    {
        switch (binary)
        {
            case { Operator: "AND" or "OR" }:
                // A long chain is a left-deep tree. Use a loop, to avoid one level of recursion per part.
                var parts = new Stack<Expression>();
                var first = (Expression)binary;
                while (first is Binary chain && chain.Operator == binary.Operator)
                {
                    parts.Push(chain.Right);
                    first = chain.Left;
                }

                return CompileAndOr(
                    decisive: binary.Operator == "OR",
                    [.. parts.Prepend(first).Select(part => Condition(part, binary.Operator))]);
            case { Operator: "BETWEEN SYMMETRIC", Right: RowOf bounds }:
                return CompileBetween(binary.Left, bounds.Items[0], bounds.Items[1], isSymmetric: true);
            case { Left: RowOf left, Right: RowOf right }:
                return CompileRowComparison(
                    binary.Operator, [.. left.Items.Select(Compile)], [.. right.Items.Select(Compile)]);
            default:
                var leftOperand = binary.Right is Literal ? Compile(binary.Left) : CompileOperand(binary.Left);
                return CompileOperator(binary.Operator, leftOperand, CompileOperand(binary.Right));
        }
    }

    private Compiled CompileComparison(string sign, Compiled left, Compiled right)
    {
        // Row constructors name their fields f1, f2 and so on.
        if (left.Type is StructType { Fields: [("f1", _), ..] } first
            && right.Type is StructType { Fields: [("f1", _), ..] } second)
        {
            return CompileRowComparison(
                sign,
                [.. first.Fields.Select((_, at) => CompileFieldAccess(left, at))],
                [.. second.Fields.Select((_, at) => CompileFieldAccess(right, at))]);
        }

        var isEquality = sign is "=" or "<>" or NotDistinct;
        var type = FindCommonType(left, right);
        var lacksOrdering = !isEquality && (type is MapType || type == PgTypes.Jsonb);
        if (type is null || type == PgTypes.Json || lacksOrdering)
        {
            throw CreateUndefinedOperatorError(sign, left, right);
        }

        left = isEquality ? CastForComparison(left, type) : CastForOrdering(left, type);
        right = isEquality ? CastForComparison(right, type) : CastForOrdering(right, type);
        if (sign == NotDistinct)
        {
            return CreateExpression(
                SqlType.Boolean, [left, right], row => Box(Values.AreEqual(left.Evaluate(row), right.Evaluate(row))));
        }

        Func<object, object, int> compare = Values.Compare;
        if (type == SqlType.Double || type == PgTypes.Real)
        {
            compare = (x, y) => CompareDoubles((double)x, (double)y);
        }

        Func<object, object, object?> test = sign switch
        {
            "=" => (x, y) => Box(Values.AreEqual(x, y)),
            "<>" => (x, y) => Box(!Values.AreEqual(x, y)),
            "<" => (x, y) => Box(compare(x, y) < 0),
            "<=" => (x, y) => Box(compare(x, y) <= 0),
            ">" => (x, y) => Box(compare(x, y) > 0),
            _ => (x, y) => Box(compare(x, y) >= 0),
        };
        return CreateStrictCall(SqlType.Boolean, left, right, test);
    }

    /// <summary>Casts a value for a comparison. The spaces that pad a <c>character(n)</c> do not count.</summary>
    private Compiled CastForComparison(Compiled value, SqlType type) =>
        type == PgTypes.Bpchar ? CastTo(CastTo(value, type), SqlType.String) : CastToKey(value, type);

    /// <summary>Casts a value so that its comparisons agree with ORDER BY.</summary>
    private Compiled CastForOrdering(Compiled value, SqlType type) =>
        JsonbOrder.FindConversion(type) is { } conversion
            ? CreateStrictCall(conversion.KeyType, CastTo(value, type), conversion.ToKey)
            : CastForComparison(value, type);

    /// <summary>
    /// PostgreSQL sorts NaN above all numbers, whereas .NET sorts it below, so the comparison is reversed for NaN.
    /// </summary>
    private static int CompareDoubles(double left, double right) =>
        double.IsNaN(left) || double.IsNaN(right) ? right.CompareTo(left) : left.CompareTo(right);

    /// <summary>Rows are ordered by their first fields that differ.</summary>
    private Compiled CompileRowComparison(string sign, Compiled[] left, Compiled[] right)
    {
        CheckSameFieldCount(left.Length, right.Length);
        if (sign is "=" or "<>" or NotDistinct)
        {
            return CompileAndOr(
                sign == "<>", [.. left.Zip(right, (first, second) => CompileOperator(sign, first, second))]);
        }

        Compiled[] CompileFieldTests(string fieldSign) =>
            [.. left.Zip(right, (first, second) => CompileOnSlots(fieldSign, first, second))];
        var equalityTests = CompileFieldTests("=");
        var tests = CompileFieldTests(sign);
        return CreateExpression(SqlType.Boolean, [.. left, .. right], row =>
        {
            for (var i = 0; ; i++)
            {
                object?[] pair = [left[i].Evaluate(row), right[i].Evaluate(row)];
                if (i == left.Length - 1 || equalityTests[i].Evaluate(pair) is not true)
                {
                    return tests[i].Evaluate(pair);
                }
            }
        });
    }

    private static void CheckSameFieldCount(int left, int right)
    {
        if (left != right)
        {
            throw SqlError.Of(
                SqlError.SyntaxError, "the two rows differ in length; compare rows with the same number of values");
        }
    }

    /// <summary>
    /// Compiles IN for rows field by field, so that each literal takes the type of the field it is compared with.
    /// </summary>
    private Compiled CompileRowIn(RowOf subject, List<RowOf> rows)
    {
        rows.ForEach(row => CheckSameFieldCount(subject.Items.Count, row.Items.Count));
        Compiled[] fields = [.. subject.Items.Select(Compile)];
        var tests = rows.ConvertAll(
            row => row.Items.Select((item, at) => CompileOperandTest("=", fields[at], Compile(item))).ToArray());
        return new Compiled(SqlType.Boolean, row =>
        {
            var operands = System.Array.ConvertAll(fields, field => field.Evaluate(row));
            var rowMatches = tests.Select(
                fieldTests =>
                    EvaluateAndOr(decisive: false, fieldTests.Select((test, index) => test(operands[index], row))));
            return EvaluateAndOr(decisive: true, rowMatches);
        });
    }

    /// <summary>
    /// Compiles a comparison whose left operand the caller evaluates once and reuses. The returned function takes that
    /// operand's value and the row.
    /// </summary>
    private Func<object?, object?[], object?> CompileOperandTest(string sign, Compiled value, Compiled other)
    {
        var test = CompileOnSlots(sign, value, other);
        return (operand, row) => test.Evaluate([operand, other.IsConstant ? null : other.Evaluate(row)]);
    }

    /// <summary>Compiles an operator that takes the array of its two evaluated operands in place of a row.</summary>
    private Compiled CompileOnSlots(string sign, Compiled left, Compiled right) =>
        CompileOperator(sign, CreateSlotUnlessConstant(left, 0), CreateSlotUnlessConstant(right, 1));

    private Compiled CompileBetween(Expression subject, Expression from, Expression to, bool isSymmetric)
    {
        Compiled[] parts = [Compile(subject), CompileOperand(from), CompileOperand(to)];
        var canEvaluateTwice = subject is ColumnReference || parts[0].IsConstant;
        if (!isSymmetric && canEvaluateTwice)
        {
            return CompileRangeTest(parts[0], low: parts[1], high: parts[2]);
        }

        var slots = parts.Select(CreateSlotUnlessConstant).ToArray();
        var test = CompileRangeTest(slots[0], low: slots[1], high: slots[2]);
        if (isSymmetric)
        {
            test = CompileAndOr(decisive: true, test, CompileRangeTest(slots[0], low: slots[2], high: slots[1]));
        }

        return CreateExpression(
            SqlType.Boolean,
            parts,
            row => test.Evaluate([parts[0].Evaluate(row), parts[1].Evaluate(row), parts[2].Evaluate(row)]));
    }

    private Compiled CompileRangeTest(Compiled value, Compiled low, Compiled high) =>
        CompileAndOr(decisive: false, CompileOperator(">=", value, low), CompileOperator("<=", value, high));

    private Compiled CompileIn(Compiled value, Compiled[] items)
    {
        if (value.Type is not StructType && items.All(item => item.IsConstant))
        {
            var comparisonTypes = items.Select(item => FindCommonType(value, item)).Distinct().ToList();
            if (comparisonTypes is [{ } type] && type != PgTypes.Json)
            {
                return CompileSetLookup(
                    CastForComparison(value, type),
                    CompileArray([.. items.Select(item => CastForComparison(item, type))]));
            }
        }

        var tests = System.Array.ConvertAll(items, item => CompileOperandTest("=", value, item));
        return CreateExpression(SqlType.Boolean, [value, .. items], row =>
        {
            var operand = value.Evaluate(row);
            return EvaluateAndOr(decisive: true, tests.Select(test => test(operand, row)));
        });
    }

    /// <summary>Looks a value up in a constant array of the same type.</summary>
    private static Compiled CompileSetLookup(Compiled value, Compiled array)
    {
        var guard = new CallGuard(Growth.None);
        var lazySet = new Lazy<HashSet<SqlKey>?>(() =>
        {
            var items = array.Evaluate([]) as IList;
            guard.ReserveResultBytes(3L * Sizes.Entry * (items?.Count ?? 0));
            return items?.Cast<object?>().Select(item => new SqlKey([item])).ToHashSet();
        });
        var nullKey = new SqlKey([null]);
        return CreateExpression(SqlType.Boolean, [value], row =>
        {
            if (lazySet.Value is not { } set)
            {
                return null;
            }

            if (set.Count == 0)
            {
                return False;
            }

            if (value.Evaluate(row) is not { } operand)
            {
                return null;
            }

            if (set.Contains(new SqlKey([operand])))
            {
                return True;
            }

            // A comparison with a null item is unknown, so the result cannot be false.
            return set.Contains(nullKey) ? null : False;
        });
    }

    private static object? EvaluateAndOr(bool decisive, IEnumerable<object?> values)
    {
        var result = Box(!decisive);
        foreach (var value in values)
        {
            if (value is bool flag && flag == decisive)
            {
                return value;
            }

            if (value is null)
            {
                result = null;
            }
        }

        return result;
    }

    private Compiled CompileAnyOrAll(Quantified quantified)
    {
        var value = Compile(quantified.Value);
        var array = Compile(quantified.Array);
        if (array.IsUntyped)
        {
            array = CastTo(array, new ArrayType(PgTypes.WithoutLimits(CastUntypedToText(value).Type!)));
        }

        var itemType = PgTypes.ItemOf(array.Type)
            ?? throw SqlError.Of(
                SqlError.WrongObjectType, "ANY and ALL take an array or a subquery in their parentheses");
        var item = CreateSlot(itemType, 1);
        var test = CompileOperator(quantified.Operator, CreateSlotUnlessConstant(value, 0), item);
        if (test.Type != SqlType.Boolean)
        {
            throw SqlError.Of(SqlError.WrongObjectType, "ANY and ALL need a comparison before them, such as = or <");
        }

        // "= ANY" means IN, and "<> ALL" means NOT IN.
        var isMembershipTest = quantified is { Operator: "=", IsAll: false } or { Operator: "<>", IsAll: true };
        var canUseSet = array.IsConstant && isMembershipTest && value.Type is not StructType;
        if (canUseSet && FindCommonType(value, item) is { } type && type != PgTypes.Bpchar)
        {
            var isMember = CompileSetLookup(CastToKey(value, type), CastToKey(array, new ArrayType(type)));
            return quantified.IsAll ? CompileNot(isMember) : isMember;
        }

        return CreateExpression(SqlType.Boolean, [value, array], row =>
        {
            if (array.Evaluate(row) is not IList items)
            {
                return null;
            }

            var operand = value.Evaluate(row);
            var results = items.Cast<object?>().Select(entry => test.Evaluate([operand, entry]));
            return EvaluateAndOr(decisive: !quantified.IsAll, results);
        });
    }
}
